package actors

// offloadsAtOnce is an eighth of the threads that a node has for blocking work.
const offloadsAtOnce = 8

// Offloads are those of an actor that works for clients. Offloaded work of a system waits in one line, in which logs are flushed, too: however much clients
// ask, little of it stands there. The rest waits here in order, and is bounded by the actor. The zero value is ready.
type Offloads struct {
	running int
	waiting []func() any
}

// Run is Context.Offload, now or in its turn. The actor calls Done when it gets the result, which must not be nil.
// What still waits when the actor stops is not run, and so has no result that would be refused.
func (o *Offloads) Run(ctx *Context, work func() any) {
	if o.running == offloadsAtOnce {
		o.waiting = append(o.waiting, work)
		return
	}
	o.running++
	ctx.Offload(work)
}

// Done lets the next one begin.
func (o *Offloads) Done(ctx *Context) {
	if len(o.waiting) == 0 {
		o.running, o.waiting = o.running-1, nil
		return
	}
	ctx.Offload(o.waiting[0])
	o.waiting[0], o.waiting = nil, o.waiting[1:]
}
