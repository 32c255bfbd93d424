package answer

// Error is how every error looks.
type Error struct {
	Error string `json:"error"`
}
