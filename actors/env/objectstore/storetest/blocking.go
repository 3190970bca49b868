package storetest

import "github.com/troupe-broker/troupe/actors/env"

// Blocking waits for the results of an env.ObjectStore.
type Blocking struct{ Store env.ObjectStore }

func wait(start func(done func(error))) error {
	result := make(chan error)
	start(func(err error) { result <- err }) // deadlocks if done is called before start returns
	return <-result
}

// Create calls the store's Create.
func (b Blocking) Create(key string, data []byte) error {
	return wait(func(done func(error)) { b.Store.Create(key, data, done) })
}

// Read calls the store's Read.
func (b Blocking) Read(key string, limit int64) (data []byte, err error) {
	err = wait(func(done func(error)) {
		b.Store.Read(key, limit, func(read []byte, err error) { data = read; done(err) })
	})
	return data, err
}

// ReadAt calls the store's ReadAt.
func (b Blocking) ReadAt(key string, offset int64, into []byte) error {
	return wait(func(done func(error)) { b.Store.ReadAt(key, offset, into, done) })
}

// List calls the store's List.
func (b Blocking) List(prefix, after string, limit int) (objects []env.Object, err error) {
	err = wait(func(done func(error)) {
		b.Store.List(prefix, after, limit, func(listed []env.Object, err error) { objects = listed; done(err) })
	})
	return objects, err
}

// Keys returns the keys of a listing.
func (b Blocking) Keys(prefix, after string, limit int) (keys []string, err error) {
	objects, err := b.List(prefix, after, limit)
	for _, object := range objects {
		keys = append(keys, object.Key)
	}
	return keys, err
}

// Delete calls the store's Delete.
func (b Blocking) Delete(keys ...string) error {
	return wait(func(done func(error)) { b.Store.Delete(keys, done) })
}
