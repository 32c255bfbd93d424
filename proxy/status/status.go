package status

import (
	"time"

	"rabbitonce/proxy/broker/policy"
	"rabbitonce/proxy/status/advice"
	"rabbitonce/proxy/status/backlog"
	"rabbitonce/proxy/status/drops"
	"rabbitonce/proxy/status/failure"
	"rabbitonce/proxy/status/hint"
	"rabbitonce/proxy/status/sharedid"
	"rabbitonce/proxy/status/symptom"
)

// Status is the response of /status.
type Status struct {
	Version  string     `json:"version"`
	Replica  string     `json:"replica"` // the name of this process in the claims it holds
	State    string     `json:"state"`
	Missing  []string   `json:"missing,omitempty"`  // one line for each dependency that is down
	Warnings []string   `json:"warnings,omitempty"` // the standing warnings of the process
	Started  time.Time  `json:"started"`
	Store    Dependency `json:"store,omitzero"` // zero without queues
	Queues   []Queue    `json:"queues"`

	Publishing *Publishing `json:"publishing,omitempty"` // nil without PUBLISH_TO
	StoreKind  string      `json:"-"`                    // DEDUP_STORE
	EnvFile    string      `json:"-"`                    // the path of --env-file, or ""
	Outbox     *Outbox     `json:"outbox,omitempty"`     // nil without PUBLISH_TABLE_URL
	StoreLoss  *StoreLoss  `json:"store_loss,omitempty"` // nil unless the store lost records within DEDUP_RETENTION

	BrokerAlarm string `json:"-"` // why the broker blocks publishers, or ""
}

// The values of Status.State.
const (
	StateConsuming  = "consuming"
	StatePublishing = "publishing" // in place of consuming, without queues
	StateWaiting    = "waiting"    // Missing is not empty
	StatePaused     = "paused"     // every queue is paused on request
	StateDraining   = "draining"
)

// Queue is one queue in /status. It has many fields because it mirrors a flat, published JSON object.
type Queue struct {
	Name            string     `json:"name"`
	Consumer        Dependency `json:"consumer"`
	Service         Dependency `json:"service"`
	DeadLetters     Dependency `json:"dead_letter_publishing"`
	WaitQueues      Dependency `json:"wait_queue_publishing"`
	DeadLetterQueue string     `json:"dead_letter_queue"` // empty with DEADLETTER_MODE=reject
	Prefetch        int        `json:"prefetch"`
	Concurrency     int        `json:"concurrency"`

	HeldBy map[string]string `json:"held_by,omitempty"` // the problem of each cause that holds the queue, by its name

	InFlight int64      `json:"posts_in_flight"`
	Waiting  int64      `json:"waiting"`                  // deliveries held by this process without a request
	Depth    *int       `json:"messages_ready,omitempty"` // messages waiting in RabbitMQ; nil when unknown
	Oldest   *time.Time `json:"oldest_post,omitempty"`    // when the oldest request in flight was sent
	Retrying int        `json:"retrying,omitempty"`       // recent failures that will be retried
	Paused   []Pause    `json:"paused,omitempty"`
	Jobs     *Jobs      `json:"jobs,omitempty"`    // nil without long work
	Batches  *Batches   `json:"batches,omitempty"` // nil without FORWARD_BATCH
	Table    *Table     `json:"table,omitempty"`   // nil unless FORWARD_ON_UNKNOWN is table

	Bindings *Dependency `json:"bindings,omitempty"` // nil without RABBITMQ_BIND
	Search   *Dependency `json:"search,omitempty"`   // nil without FORWARD_LOOKUP_TEXT

	WrongBindings []string `json:"wrong_bindings,omitempty"` // entries of RABBITMQ_BIND that seem to match no message
	FailedReplies string   `json:"failed_replies,omitempty"` // empty unless replies fail
	RefusedLogin  string   `json:"refused_login,omitempty"`  // empty unless the service may have refused the latest login

	SlowStore *SlowStore `json:"slow_store,omitempty"` // nil unless the store limits the queue's speed

	Unlisted *Unlisted `json:"unlisted_2xx,omitempty"` // nil once a success has followed, or after 15 minutes

	DeadLettersWaiting *int `json:"dead_letters_waiting,omitempty"` // in DeadLetterQueue at the last reading; nil when unknown

	DeadLettersBeingRead bool     `json:"dead_letters_being_read,omitempty"` // a client may hold some, so the count is uncertain
	DeadLettersSharedBy  []string `json:"dead_letters_shared_by,omitempty"`  // the source queues that the count covers, if several

	InWaitQueues int `json:"messages_in_wait_queues,omitempty"` // at the latest count

	QueuesDown   map[string]string `json:"queues_down,omitempty"`   // why each wait or dead-letter queue is down, by its name
	LostConsumer string            `json:"lost_consumer,omitempty"` // until when the broker keeps its messages; with ORDERING, see HeldBy

	Symptoms symptom.Report `json:"symptoms"`
	Backlog  backlog.Report `json:"backlog"`

	WithoutID *WithoutID       `json:"forwarded_without_id,omitempty"` // nil until a message is forwarded without an ID
	SharedIDs *sharedid.Report `json:"shared_ids,omitempty"`           // nil until different messages have the same ID

	LastRepeatAfterTakeover *time.Time `json:"last_repeat_after_takeover,omitempty"` // nil until a message is resent after a crash

	SearchUntested Untested `json:"-"` // if that is the fault in Search

	SlowResend *SlowResend  `json:"-"` // nil until a search may have missed work
	Setup      hint.Setup   `json:"-"` // for the advice on unknown outcomes
	Drops      drops.Report `json:"-"` // by the queue's TTL or length limit
	LastAnswer time.Time    `json:"-"` // of a service that is up

	// LastSkippedEmptyBody is nil until hash makes a duplicate of a message without a body.
	LastSkippedEmptyBody *time.Time `json:"last_skipped_empty_body,omitempty"`

	DuplicateRun    *DuplicateRun `json:"duplicate_run,omitempty"`     // nil unless there was one recently
	LastExpiredCall *time.Time    `json:"last_expired_call,omitempty"` // nil until a call expires before its turn

	Counts  map[string]uint64  `json:"counts"`                 // by Tally, since the start
	Rates   map[string]float64 `json:"rates"`                  // by Tally, per second over the last minute
	Reasons map[string]uint64  `json:"dead_letters_by_reason"` // since the start

	Warnings []string `json:"warnings,omitempty"` // how the broker can delete messages
	Refused  string   `json:"refused,omitempty"`  // the policy under which an ordered queue is not processed

	DroppedRetries *policy.Danger `json:"-"` // the one of Warnings that has a notice, or nil

	SetupWarnings []string `json:"setup_warnings,omitempty"` // the standing warnings of the queue

	GoesOnWithoutStore bool           `json:"goes_on_without_store,omitempty"`
	Unclaimable        int            `json:"unclaimable,omitempty"` // messages whose keys hold another program's data
	SetAside           int            `json:"set_aside,omitempty"`   // messages too large for the memory limit or for a dead letter
	Memory             *Dependency    `json:"memory,omitempty"`      // nil unless a large message waits for memory
	Brake              *Brake         `json:"brake,omitempty"`       // nil while the brake is off
	Advice             *advice.Advice `json:"advice,omitempty"`      // which DEDUP_ID_FROM fits; only with DEDUP_MODE=observe
	Hint               string         `json:"hint,omitempty"`        // a setting that the service's responses suggest
	HintIsForDeferrals bool           `json:"-"`                     // and not for 409
}

// Dependency is the state of something a queue needs: store, service, consumer or publisher.
type Dependency struct {
	Up      bool      `json:"up"`
	Problem string    `json:"problem,omitempty"`
	Why     string    `json:"why,omitempty"` // the reason from a closed set, if the dependency has one
	Since   time.Time `json:"since"`
}

// NotReachedYet is the Problem of a dependency until its first success or failure.
const NotReachedYet = "not reached yet"

// Pending reports whether the dependency has neither succeeded nor failed since the start.
func (d Dependency) Pending() bool { return !d.Up && d.Problem == NotReachedYet }

// Batches summarises the requests of a queue with FORWARD_BATCH since the start.
type Batches struct {
	Limit     int    `json:"limit"`
	LoweredTo int    `json:"lowered_to,omitempty"` // the limit for now, after a batch that mostly failed
	Requests  uint64 `json:"requests"`
	Messages  uint64 `json:"messages"`
	Singly    bool   `json:"singly"` // each request carries one message until the service has proved itself
}

// Jobs summarises the jobs that the service has accepted from this process.
type Jobs struct {
	Running    int        `json:"running"`
	Limit      int        `json:"limit"`
	Oldest     *time.Time `json:"oldest,omitempty"`      // when the oldest running job began
	LastReport *time.Time `json:"last_report,omitempty"` // of any job, also a finished one
	Consumer   Dependency `json:"consumer"`              // of the work queue
}

// Job is a job that the service has accepted and not finished.
type Job struct {
	ID         string    `json:"id"` // shortened, as in the log
	Since      time.Time `json:"since"`
	Attempt    int       `json:"attempt"`
	LastReport time.Time `json:"last_report,omitzero"`
}

// InFlightRequest is a request that the service has not answered yet.
type InFlightRequest struct {
	ID      string    `json:"id"` // shortened, as in the log
	Since   time.Time `json:"since"`
	Attempt int       `json:"attempt"`          // as in Delivery-Attempt
	Others  int       `json:"others,omitempty"` // further messages in its batch

	RoutingKey string `json:"routing_key,omitempty"` // the first; "" for the default exchange
	Type       string `json:"type,omitempty"`
}

// RecentFailure is a message whose latest attempt did not succeed.
type RecentFailure struct {
	ID       string     `json:"id"` // shortened, as in the log
	At       time.Time  `json:"at"`
	Attempts int        `json:"attempts"`
	Why      string     `json:"why"`
	Next     *time.Time `json:"next"` // the approximate time of the retry; nil for a dead letter

	RoutingKey string `json:"routing_key,omitempty"` // the first; "" for the default exchange
	Type       string `json:"type,omitempty"`

	// Response is the first line of the response. It may hold payload, so HEALTH_ADDR never shows it.
	Response string `json:"response,omitempty"`

	Failure failure.Failure `json:"-"` // the failure that Why describes
}

// StoreName returns the store's name for texts that operators read.
func (s Status) StoreName() string {
	if s.StoreKind == "" || s.StoreKind == "redis" {
		return "Redis"
	}
	if s.hasSQLStore() {
		return "database"
	}
	return s.StoreKind
}

func (s Status) hasSQLStore() bool { return s.StoreKind == "sql" }

// storeSetting returns the name of the environment variable that holds the store's address.
func (s Status) storeSetting() string {
	if s.hasSQLStore() {
		return "DEDUP_URL"
	}
	return "REDIS_URL"
}
