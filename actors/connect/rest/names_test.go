package rest

import "testing"

func TestASlashAtTheEndOfANameIsPartOfIt(t *testing.T) {
	_, s := newServer(t, nil)
	expect(t, s, [][3]any{
		{`PUT /connectors/a/config {"connector.class":"Pipe"}`, 201, `"name":"a"`},
		{`PUT /connectors/a%2F/config {"connector.class":"Pipe"}`, 201, `"name":"a/"`},
		{`GET /connectors/a%2F/`, 200, `"name":"a/"`},
		{`GET /connectors/a%2F`, 200, `"name":"a/"`},
		{`GET /connectors/a/`, 200, `"name":"a"`},
	})
}
