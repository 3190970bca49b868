// Package display formats values for people, the same way in the admin library and in its front ends. [Visible] and
// [JSON] escape control characters, so that a name chosen by a client cannot act on a terminal.
package display
