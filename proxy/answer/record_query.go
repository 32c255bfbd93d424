package answer

// dialect is how the options of a query are written where it came from.
type Dialect struct{ Source, Force, Done, Prefix string }

var (
	OnCommandLine = Dialect{Source: "--source", Force: "--force", Done: "--done", Prefix: "--"}
	OnHTTP        = Dialect{Source: "?source=", Force: "?force=true", Done: "?done=true"}
)

// errAbsent says that there is no record, errRefused that one was not deleted; their words are for the person who asked.
type (
	ErrAbsent  struct{ Text string }
	ErrRefused struct{ Text string }
)

func (e ErrAbsent) Error() string  { return e.Text }
func (e ErrRefused) Error() string { return e.Text }
