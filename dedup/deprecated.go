package dedup

import (
	"rabbitonce/dedup/advice"
	"rabbitonce/dedup/id"
	"rabbitonce/dedup/secure"
)

// Deprecated: use the types of package [id].
type (
	Envelope    = id.Envelope
	Fingerprint = id.Fingerprint
	ID          = id.ID
	Part        = id.Part
	Sources     = id.Sources
)

// Deprecated: use the types of package [secure].
type (
	Secret   = secure.Secret
	TLSFiles = secure.TLSFiles
)

// Deprecated: use the types of package [advice].
type (
	Advice        = advice.Advice
	Learner       = advice.Learner
	PlaceFacts    = advice.PlaceFacts
	PlaceVerdict  = advice.PlaceVerdict
	AdviceVerdict = advice.Verdict
)

// Deprecated: use the constants of package [advice].
const (
	AdviceLearning  = advice.Learning
	AdviceUse       = advice.Use
	AdviceUndecided = advice.Undecided
	AdviceNone      = advice.None
	PlaceMissing    = advice.PlaceMissing
	PlaceShared     = advice.PlaceShared
	PlaceConstant   = advice.PlaceConstant
	PlaceOther      = advice.PlaceOther
	PlaceFits       = advice.PlaceFits
)

// Deprecated: use [id.Check].
func CheckID(value string) error { return id.Check(value) }

// Deprecated: use [id.FingerprintOf].
func FingerprintOf(body []byte) id.Fingerprint { return id.FingerprintOf(body) }

// Deprecated: use [id.Hash].
func HashID(e id.Envelope) id.ID { return id.Hash(e) }

// Deprecated: use [id.Key].
func Key(prefix, consumer string, of id.ID) string { return id.Key(prefix, consumer, of) }

// Deprecated: use [id.ParsePart].
func ParsePart(text string) (id.Part, error) { return id.ParsePart(text) }

// Deprecated: use [id.ParseSources].
func ParseSources(text string) id.Sources { return id.ParseSources(text) }

// Deprecated: use [advice.Verdicts].
func AdviceVerdicts() []advice.Verdict { return advice.Verdicts() }

// Deprecated: use [advice.NewLearner].
func NewLearner(from id.Sources) *advice.Learner { return advice.NewLearner(from) }

// Deprecated: use [advice.PlaceVerdicts].
func PlaceVerdicts() []advice.PlaceVerdict { return advice.PlaceVerdicts() }
