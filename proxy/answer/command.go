package answer

// errUsage is a wrong command line; its words are for the person who typed it.
type ErrUsage struct{ Problem string }

func (e ErrUsage) Error() string { return e.Problem }
