package console

import (
	"bytes"
	"net/http"
	"strings"

	"github.com/troupe-broker/troupe/transport/httpserver"
)

// servePage serves the application's document, with its assets under the request's prefix. Without a known prefix they
// are relative, which works behind a proxy that removes one. The script takes the prefix from its own address.
func servePage(w http.ResponseWriter, r *http.Request) {
	root := httpserver.Prefix(r) + "/"
	if root == "/" {
		root = "./" + strings.Repeat("../", max(0, strings.Count(r.URL.EscapedPath(), "/")-1))
	}
	file("text/html", bytes.ReplaceAll(index, []byte(`"/assets/`), []byte(`"`+root+"assets/")))(w, r)
}
