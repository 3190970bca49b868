package task

// activeTopics remembers the topics that a task has reported to Spec.Used. The zero value is ready.
type activeTopics struct {
	reported map[string]bool
	resets   uint64 // the last result of Spec.TopicResets
}

// refresh forgets the reported topics if they have been reset since. A task calls it before each batch of records.
func (a *activeTopics) refresh(s *Spec) {
	if s.TopicResets == nil {
		return
	}
	if resets := s.TopicResets(); resets != a.resets {
		a.resets = resets
		clear(a.reported)
	}
}

// report passes a topic to Spec.Used, unless it has been reported since the last reset.
func (a *activeTopics) report(s *Spec, topic string) {
	if a.reported[topic] {
		return
	}
	if a.reported == nil {
		a.reported = map[string]bool{}
	}
	a.reported[topic] = true
	s.Used(topic)
}
