package cli

// offsetHelp is the grammar of -o, as rpk and kcat have it.
const offsetHelp = `Where to begin and, optionally, where to stop (exclusive):

  start, end        the beginning or the end of each partition
  N                 an exact offset
  +N, -N            N after the start, N before the end
  A:B               from A until B, each one of the above; A: and :B are open
  @T                from a time
  @T1:T2            from a time until another; @:T2 from the start
    T is   2026-05-01, 2026-05-01T10:00:00Z, Unix seconds or milliseconds,
           -1h30m or 2d (so long ago)
    T2 may also be a length (@2026-05-01:1h) or "end"
  beginning, s@T, e@T are taken as kcat writes them; -o may be repeated: -o s@T -o e@T`
