package main

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"rabbitonce/dedup"
)

func _() {
	has[dedup.AdviceVerdict](new(dedup.AdviceLearning))
	_ = holds{false: {}, dedup.AdviceLearning == 0: {}}
	has[dedup.AdviceVerdict](new(dedup.AdviceNone))
	_ = holds{false: {}, dedup.AdviceNone == 3: {}}
	has[dedup.AdviceVerdict](new(dedup.AdviceUndecided))
	_ = holds{false: {}, dedup.AdviceUndecided == 2: {}}
	has[dedup.AdviceVerdict](new(dedup.AdviceUse))
	_ = holds{false: {}, dedup.AdviceUse == 1: {}}
	is[func() []dedup.AdviceVerdict](dedup.AdviceVerdicts)
	has[dedup.Settlement](new(dedup.Applied))
	_ = holds{false: {}, dedup.Applied == 1: {}}
	has[dedup.Verdict](new(dedup.Busy))
	_ = holds{false: {}, dedup.Busy == 3: {}}
	is[func(string) error](dedup.CheckID)
	has[dedup.Verdict](new(dedup.Claimed))
	_ = holds{false: {}, dedup.Claimed == 1: {}}
	has[dedup.Verdict](new(dedup.Conflict))
	_ = holds{false: {}, dedup.Conflict == 6: {}}
	has[dedup.ConflictPolicy](new(dedup.ConflictDeadletter))
	_ = holds{false: {}, dedup.ConflictDeadletter == "deadletter": {}}
	has[dedup.ConflictPolicy](new(dedup.ConflictDuplicate))
	_ = holds{false: {}, dedup.ConflictDuplicate == "duplicate": {}}
	has[dedup.Verdict](new(dedup.Dead))
	_ = holds{false: {}, dedup.Dead == 5: {}}
	has[dedup.Verdict](new(dedup.Done))
	_ = holds{false: {}, dedup.Done == 2: {}}
	has[error](&dedup.ErrClosed)
	has[error](&dedup.ErrForeignRecord)
	is[func([]byte) dedup.Fingerprint](dedup.FingerprintOf)
	has[dedup.Settlement](new(dedup.FoundDone))
	_ = holds{false: {}, dedup.FoundDone == 2: {}}
	is[func(dedup.Envelope) dedup.ID](dedup.HashID)
	is[func(string, string, dedup.ID) string](dedup.Key)
	has[dedup.MissingPolicy](new(dedup.MissingDeadletter))
	_ = holds{false: {}, dedup.MissingDeadletter == "deadletter": {}}
	has[dedup.MissingPolicy](new(dedup.MissingForward))
	_ = holds{false: {}, dedup.MissingForward == "forward": {}}
	has[dedup.MissingPolicy](new(dedup.MissingHash))
	_ = holds{false: {}, dedup.MissingHash == "hash": {}}
	has[dedup.Mode](new(dedup.ModeEnforce))
	_ = holds{false: {}, dedup.ModeEnforce == "enforce": {}}
	has[dedup.Mode](new(dedup.ModeObserve))
	_ = holds{false: {}, dedup.ModeObserve == "observe": {}}
	is[func(dedup.Config, ...dedup.Option) (*dedup.Store, error)](dedup.New)
	is[func() string](dedup.NewDeadID)
	is[func() dedup.Holder](dedup.NewHolder)
	is[func(dedup.Sources) *dedup.Learner](dedup.NewLearner)
	is[func(...dedup.Option) *dedup.Store](dedup.NewMemory)
	is[func() dedup.Token](dedup.NewToken)
	has[dedup.Settlement](new(dedup.NotOurs))
	_ = holds{false: {}, dedup.NotOurs == 3: {}}
	is[func(string) (dedup.Part, error)](dedup.ParsePart)
	is[func(string) (dedup.Reason, bool)](dedup.ParseReason)
	is[func(string) dedup.Sources](dedup.ParseSources)
	has[dedup.PlaceVerdict](new(dedup.PlaceConstant))
	_ = holds{false: {}, dedup.PlaceConstant == 2: {}}
	has[dedup.PlaceVerdict](new(dedup.PlaceFits))
	_ = holds{false: {}, dedup.PlaceFits == 4: {}}
	has[dedup.PlaceVerdict](new(dedup.PlaceMissing))
	_ = holds{false: {}, dedup.PlaceMissing == 0: {}}
	has[dedup.PlaceVerdict](new(dedup.PlaceOther))
	_ = holds{false: {}, dedup.PlaceOther == 3: {}}
	has[dedup.PlaceVerdict](new(dedup.PlaceShared))
	_ = holds{false: {}, dedup.PlaceShared == 1: {}}
	is[func() []dedup.PlaceVerdict](dedup.PlaceVerdicts)
	has[dedup.Reason](new(dedup.ReasonAttemptsExhausted))
	_ = holds{false: {}, dedup.ReasonAttemptsExhausted == 2: {}}
	has[dedup.Reason](new(dedup.ReasonConflict))
	_ = holds{false: {}, dedup.ReasonConflict == 6: {}}
	has[dedup.Reason](new(dedup.ReasonMaxAge))
	_ = holds{false: {}, dedup.ReasonMaxAge == 3: {}}
	has[dedup.Reason](new(dedup.ReasonMissingID))
	_ = holds{false: {}, dedup.ReasonMissingID == 5: {}}
	has[dedup.Reason](new(dedup.ReasonRejected))
	_ = holds{false: {}, dedup.ReasonRejected == 1: {}}
	has[dedup.Reason](new(dedup.ReasonUnknownOutcome))
	_ = holds{false: {}, dedup.ReasonUnknownOutcome == 4: {}}
	is[func() []dedup.Reason](dedup.Reasons)
	is[func(func(dedup.Written)) *dedup.Memory](dedup.SharedMemory)
	has[dedup.State](new(dedup.StateDead))
	_ = holds{false: {}, dedup.StateDead == 4: {}}
	has[dedup.State](new(dedup.StateDone))
	_ = holds{false: {}, dedup.StateDone == 3: {}}
	has[dedup.State](new(dedup.StateProcessing))
	_ = holds{false: {}, dedup.StateProcessing == 1: {}}
	has[dedup.State](new(dedup.StateWaiting))
	_ = holds{false: {}, dedup.StateWaiting == 2: {}}
	has[dedup.StoreDownPolicy](new(dedup.StoreDownForward))
	_ = holds{false: {}, dedup.StoreDownForward == "forward": {}}
	has[dedup.StoreDownPolicy](new(dedup.StoreDownWait))
	_ = holds{false: {}, dedup.StoreDownWait == "wait": {}}
	is[untypedString](dedup.StoreMemory)
	_ = holds{false: {}, dedup.StoreMemory == "memory": {}}
	is[untypedString](dedup.StoreRedis)
	_ = holds{false: {}, dedup.StoreRedis == "redis": {}}
	has[dedup.WaitClass](new(dedup.WaitDeferred))
	_ = holds{false: {}, dedup.WaitDeferred == 1: {}}
	has[dedup.WaitClass](new(dedup.WaitFailed))
	_ = holds{false: {}, dedup.WaitFailed == 0: {}}
	has[dedup.WaitClass](new(dedup.WaitUnknown))
	_ = holds{false: {}, dedup.WaitUnknown == 2: {}}
	has[dedup.Verdict](new(dedup.Waiting))
	_ = holds{false: {}, dedup.Waiting == 4: {}}
	is[func(prometheus.Registerer) dedup.Option](dedup.WithRegisterer)
}

func _(v dedup.Advice) {
	_ = dedup.Advice{
		Verdict:  v.Verdict,
		Place:    v.Place,
		Proven:   v.Proven,
		Text:     v.Text,
		Messages: v.Messages,
		Places:   v.Places,
	}
	has[dedup.AdviceVerdict](&v.Verdict)
	has[string](&v.Place)
	has[bool](&v.Proven)
	has[string](&v.Text)
	has[uint64](&v.Messages)
	has[[]dedup.PlaceFacts](&v.Places)
}

func _(v dedup.AdviceVerdict) {
	isComparable(v)
	isBasedOnUint8(v)
	is[func() ([]byte, error)](value(v).MarshalText)
	is[func() string](value(v).String)
	is[func([]byte) error](v.UnmarshalText)
}

func _(v dedup.Claim) {
	isComparable(v)
	_ = dedup.Claim{
		Verdict: v.Verdict,
		Record:  v.Record,
		Now:     v.Now,
		Wait:    v.Wait,
		Lease:   v.Lease,
	}
	has[dedup.Verdict](&v.Verdict)
	has[dedup.Record](&v.Record)
	has[time.Time](&v.Now)
	has[time.Duration](&v.Wait)
	has[*dedup.Lease](&v.Lease)
}

func _(v dedup.ClaimRequest) {
	isComparable(v)
	_ = dedup.ClaimRequest{
		Key:         v.Key,
		Token:       v.Token,
		Fingerprint: v.Fingerprint,
		Compare:     v.Compare,
		Lease:       v.Lease,
		Deadline:    v.Deadline,
		Retention:   v.Retention,
		DeadID:      v.DeadID,
	}
	has[string](&v.Key)
	has[dedup.Token](&v.Token)
	has[dedup.Fingerprint](&v.Fingerprint)
	has[bool](&v.Compare)
	has[time.Duration](&v.Lease)
	has[time.Duration](&v.Deadline)
	has[time.Duration](&v.Retention)
	has[string](&v.DeadID)
}

func _(v dedup.Config) {
	_ = dedup.Config{
		Store:                 v.Store,
		OnStoreDown:           v.OnStoreDown,
		RedisURL:              v.RedisURL,
		RedisUsername:         v.RedisUsername,
		RedisPassword:         v.RedisPassword,
		Credentials:           v.Credentials,
		RedisCluster:          v.RedisCluster,
		RedisSentinelMaster:   v.RedisSentinelMaster,
		RedisSentinelUsername: v.RedisSentinelUsername,
		RedisSentinelPassword: v.RedisSentinelPassword,
		RedisTLSCAFile:        v.RedisTLSCAFile,
		RedisTLSCertFile:      v.RedisTLSCertFile,
		RedisTLSKeyFile:       v.RedisTLSKeyFile,
		RedisTLSServerName:    v.RedisTLSServerName,
		Wrap:                  v.Wrap,
		Memory:                v.Memory,
		WaitReplicas:          v.WaitReplicas,
	}
	has[string](&v.Store)
	has[dedup.StoreDownPolicy](&v.OnStoreDown)
	has[dedup.Secret](&v.RedisURL)
	has[string](&v.RedisUsername)
	has[dedup.Secret](&v.RedisPassword)
	has[func(context.Context) (username string, password string, err error)](&v.Credentials)
	has[bool](&v.RedisCluster)
	has[string](&v.RedisSentinelMaster)
	has[string](&v.RedisSentinelUsername)
	has[dedup.Secret](&v.RedisSentinelPassword)
	has[string](&v.RedisTLSCAFile)
	has[string](&v.RedisTLSCertFile)
	has[string](&v.RedisTLSKeyFile)
	has[string](&v.RedisTLSServerName)
	has[func(net.Conn) net.Conn](&v.Wrap)
	has[func() *dedup.Memory](&v.Memory)
	has[int](&v.WaitReplicas)
	is[func() (string, string, error)](v.Login)
	is[func() []error](v.Validate)
}

func _(v dedup.ConflictPolicy) {
	isComparable(v)
	isBasedOnString(v)
}

func _(v dedup.Envelope) {
	_ = dedup.Envelope{
		MessageID:     v.MessageID,
		CorrelationID: v.CorrelationID,
		Type:          v.Type,
		Exchange:      v.Exchange,
		RoutingKey:    v.RoutingKey,
		Headers:       v.Headers,
		Body:          v.Body,
	}
	has[string](&v.MessageID)
	has[string](&v.CorrelationID)
	has[string](&v.Type)
	has[string](&v.Exchange)
	has[string](&v.RoutingKey)
	has[map[string]any](&v.Headers)
	has[[]byte](&v.Body)
}

func _(v dedup.Fingerprint) {
	isComparable(v)
	isBasedOnUint64(v)
}

func _(v dedup.Holder) {
	isComparable(v)
	is[[4]byte](v)
	is[func() dedup.Token](value(v).NewToken)
	is[func() string](value(v).String)
}

func _(v dedup.ID) {
	isComparable(v)
	_ = dedup.ID{
		Source: v.Source,
		Value:  v.Value,
	}
	has[string](&v.Source)
	has[string](&v.Value)
}

func _(v dedup.Learner) {
	_ = dedup.Learner{}
	is[func() dedup.Advice](v.Advice)
	is[func(*dedup.Envelope) bool](v.Learn)
}

func _(v dedup.Lease) {
	_ = dedup.Lease{}
	is[func(func()) bool](v.AfterLost)
	is[func() time.Duration](v.DeadlineLeft)
	is[func()](v.Drop)
	is[func() bool](v.IsLost)
	is[func() string](v.Key)
	is[func() time.Duration](v.Left)
	is[func() <-chan struct{}](v.Lost)
	is[func() dedup.Token](v.Token)
}

func _(v dedup.Memory) {
	_ = dedup.Memory{}
	is[func(dedup.Way) *dedup.Memory](v.By)
}

func _(v dedup.MissingPolicy) {
	isComparable(v)
	isBasedOnString(v)
}

func _(v dedup.Mode) {
	isComparable(v)
	isBasedOnString(v)
}

func _(v dedup.Option) {
	v(nil)
}

func _(v dedup.Part) {
	_ = dedup.Part{}
	is[func([]byte) ([]byte, bool)](value(v).Of)
}

func _(v dedup.PlaceFacts) {
	isComparable(v)
	_ = dedup.PlaceFacts{
		Place:     v.Place,
		Carried:   v.Carried,
		Repeats:   v.Repeats,
		Conflicts: v.Conflicts,
		Verdict:   v.Verdict,
	}
	has[string](&v.Place)
	has[uint64](&v.Carried)
	has[uint64](&v.Repeats)
	has[uint64](&v.Conflicts)
	has[dedup.PlaceVerdict](&v.Verdict)
}

func _(v dedup.PlaceVerdict) {
	isComparable(v)
	isBasedOnUint8(v)
	is[func() ([]byte, error)](value(v).MarshalText)
	is[func() string](value(v).String)
	is[func([]byte) error](v.UnmarshalText)
}

func _(v dedup.QueueConfig) {
	_ = dedup.QueueConfig{
		Prefix:      v.Prefix,
		Mode:        v.Mode,
		Consumer:    v.Consumer,
		IDFrom:      v.IDFrom,
		OnMissingID: v.OnMissingID,
		OnConflict:  v.OnConflict,
		Lease:       v.Lease,
		Retention:   v.Retention,
	}
	has[string](&v.Prefix)
	has[dedup.Mode](&v.Mode)
	has[string](&v.Consumer)
	has[dedup.Sources](&v.IDFrom)
	has[dedup.MissingPolicy](&v.OnMissingID)
	has[dedup.ConflictPolicy](&v.OnConflict)
	has[time.Duration](&v.Lease)
	has[time.Duration](&v.Retention)
	is[func(string, string) (dedup.ID, error)](v.Candidate)
	is[func(string) []dedup.ID](v.Candidates)
	is[func(dedup.ID) string](v.Place)
	is[func() []error](v.Validate)
}

func _(v dedup.Reason) {
	isComparable(v)
	isBasedOnUint8(v)
	is[func() string](value(v).String)
}

func _(v dedup.Record) {
	isComparable(v)
	_ = dedup.Record{
		State:        v.State,
		EverUnknown:  v.EverUnknown,
		Attempts:     v.Attempts,
		Deferred:     v.Deferred,
		Unknown:      v.Unknown,
		FirstClaimed: v.FirstClaimed,
		Fingerprint:  v.Fingerprint,
		LeaseUntil:   v.LeaseUntil,
		Deadline:     v.Deadline,
		NotBefore:    v.NotBefore,
		At:           v.At,
		Status:       v.Status,
		Reason:       v.Reason,
		DeadID:       v.DeadID,
	}
	has[dedup.State](&v.State)
	has[bool](&v.EverUnknown)
	has[int](&v.Attempts)
	has[int](&v.Deferred)
	has[int](&v.Unknown)
	has[time.Time](&v.FirstClaimed)
	has[dedup.Fingerprint](&v.Fingerprint)
	has[time.Time](&v.LeaseUntil)
	has[time.Time](&v.Deadline)
	has[time.Time](&v.NotBefore)
	has[time.Time](&v.At)
	has[int](&v.Status)
	has[dedup.Reason](&v.Reason)
	has[string](&v.DeadID)
	is[func() time.Time](value(v).BusyUntil)
}

func _(v dedup.Secret) {
	isComparable(v)
	isBasedOnString(v)
	is[func() string](value(v).GoString)
	is[func() slog.Value](value(v).LogValue)
	is[func() ([]byte, error)](value(v).MarshalText)
	is[func() string](value(v).Reveal)
	is[func() string](value(v).String)
}

func _(v dedup.Server) {
	isComparable(v)
	_ = dedup.Server{
		Address:      v.Address,
		RoundTrip:    v.RoundTrip,
		Ahead:        v.Ahead,
		Told:         v.Told,
		Product:      v.Product,
		Version:      v.Version,
		Role:         v.Role,
		Replicas:     v.Replicas,
		Eviction:     v.Eviction,
		UsedMemory:   v.UsedMemory,
		MaxMemory:    v.MaxMemory,
		AppendOnly:   v.AppendOnly,
		SavingFailed: v.SavingFailed,
	}
	has[string](&v.Address)
	has[time.Duration](&v.RoundTrip)
	has[time.Duration](&v.Ahead)
	has[bool](&v.Told)
	has[string](&v.Product)
	has[string](&v.Version)
	has[string](&v.Role)
	has[int](&v.Replicas)
	has[string](&v.Eviction)
	has[int64](&v.UsedMemory)
	has[int64](&v.MaxMemory)
	has[bool](&v.AppendOnly)
	has[bool](&v.SavingFailed)
}

func _(v dedup.Settlement) {
	isComparable(v)
	isBasedOnUint8(v)
	is[func() string](value(v).String)
}

func _(v dedup.Sighting) {
	isComparable(v)
	_ = dedup.Sighting{
		Key:    v.Key,
		Found:  v.Found,
		Record: v.Record,
		Now:    v.Now,
		Left:   v.Left,
		Holder: v.Holder,
	}
	has[string](&v.Key)
	has[bool](&v.Found)
	has[dedup.Record](&v.Record)
	has[time.Time](&v.Now)
	has[time.Duration](&v.Left)
	has[dedup.Holder](&v.Holder)
	is[func() bool](value(v).Live)
}

func _(v dedup.Sources) {
	_ = dedup.Sources{}
	is[func(dedup.Envelope) (dedup.ID, bool)](value(v).Identify)
	is[func() []string](value(v).Problems)
	is[func() string](value(v).String)
	is[func(string) error](v.EnvDecode)
}

func _(v dedup.State) {
	isComparable(v)
	isBasedOnUint8(v)
	is[func() string](value(v).String)
}

func _(v dedup.Store) {
	_ = dedup.Store{}
	is[func(context.Context, dedup.ClaimRequest) (dedup.Settlement, error)](v.Abandon)
	is[func(context.Context) []string](v.Advise)
	is[func(context.Context, *dedup.Lease, dedup.Reason, string, bool) (dedup.Settlement, error)](v.Bury)
	is[func(context.Context, dedup.ClaimRequest) (dedup.Claim, error)](v.Claim)
	is[func(context.Context, *dedup.Lease) (dedup.Settlement, error)](v.Clear)
	is[func() error](v.Close)
	is[func(context.Context) ([]dedup.Server, error)](v.Examine)
	is[func(context.Context, dedup.Sighting) (bool, error)](v.Forget)
	is[func(context.Context, string) (dedup.Record, bool, error)](v.Inspect)
	is[func(context.Context, string) (dedup.Sighting, error)](v.Look)
	is[func(context.Context) error](v.Ping)
	is[func(context.Context, string) error](v.Probe)
	is[func(context.Context, *dedup.Lease) (dedup.Settlement, error)](v.Release)
	is[func(context.Context) error](v.Run)
	is[func(context.Context, string, int, dedup.Fingerprint, time.Duration) error](v.Succeed)
	is[func(*dedup.Lease, int, dedup.Fingerprint, time.Duration, func(error))](v.SucceedThen)
	is[func(context.Context, string, string) error](v.Undead)
	is[func(context.Context, *dedup.Lease, time.Duration, dedup.WaitClass) (dedup.Settlement, error)](v.Wait)
}

func _(v dedup.StoreDownPolicy) {
	isComparable(v)
	isBasedOnString(v)
}

func _(v dedup.TLSFiles) {
	isComparable(v)
	_ = dedup.TLSFiles{
		Variables:  v.Variables,
		CA:         v.CA,
		Cert:       v.Cert,
		Key:        v.Key,
		ServerName: v.ServerName,
		Unverified: v.Unverified,
	}
	has[string](&v.Variables)
	has[string](&v.CA)
	has[string](&v.Cert)
	has[string](&v.Key)
	has[string](&v.ServerName)
	has[bool](&v.Unverified)
	is[func() []error](v.Check)
	is[func() bool](v.IsZero)
	is[func(string) (*tls.Config, error)](v.Load)
}

func _(v dedup.Token) {
	isComparable(v)
	is[[16]byte](v)
}

func _(v dedup.Verdict) {
	isComparable(v)
	isBasedOnUint8(v)
	is[func() string](value(v).String)
}

func _(v dedup.WaitClass) {
	isComparable(v)
	isBasedOnUint8(v)
	is[func() string](value(v).String)
}

func _(v dedup.Way) {
	is[func(ctx context.Context, trip func()) error](v)
}

func _(v dedup.Written) {
	isComparable(v)
	_ = dedup.Written{
		Key:    v.Key,
		Token:  v.Token,
		Record: v.Record,
		At:     v.At,
	}
	has[string](&v.Key)
	has[dedup.Token](&v.Token)
	has[*dedup.Record](&v.Record)
	has[time.Time](&v.At)
}
