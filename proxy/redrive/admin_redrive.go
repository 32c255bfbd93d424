package redrive

// Answer is the last line of the answer.
type Answer struct {
	Error   string  `json:"error,omitempty"`
	Summary *Report `json:"summary"`
}
