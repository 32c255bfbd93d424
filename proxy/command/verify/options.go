package verify

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"rabbitonce/dedup/database"
	"rabbitonce/dedup/secure"
	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/command/verify/testdb"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output/charset"
)

// DatabaseVariable can take the place of --database, which shows a password in the list of processes.
const DatabaseVariable = "VERIFY_DATABASE_URL"

// defaultQueue is the name of the queue without --queue and QUEUES.
const defaultQueue = "verify"

// Options has a field for each flag of the command.
type Options struct {
	Environ []string

	URL, SecondURL string

	Database         string
	Disposable       string
	DisposableServer bool
	Work, Ignore     []string

	// The contents of files, in which {n} and {uuid} differ for each message. They are nil without their flag.
	Body, FailingBody, Setup []byte

	Queue, RoutingKey, Type, ContentType string
	Headers                              map[string]string

	Skip []string
	Wait time.Duration // how long a claim of the handler lasts; 0 if the user has not said
}

// validate reports all mistakes that show without a connection.
func (o Options) validate() error {
	var problems []error
	require := func(holds bool, problem string) {
		if !holds {
			problems = append(problems, errors.New(problem))
		}
	}

	require(o.URL != "", "--url is required: the handler of a test instance. verify never uses FORWARD_URL")
	require(o.Body != nil, "--body is required: a file with a valid message, in which {n} becomes a new number")
	require(len(o.Work) > 0, "--work is required: the tables that the work changes, such as orders,accounts")
	require(o.Wait >= 0, "--wait must not be negative")
	require(o.SecondURL == "" || o.SecondURL != o.URL, "--second-url equals --url: name another process of the service")

	for _, name := range o.Skip {
		require(slices.Contains(TrialNames(), name),
			fmt.Sprintf("--skip: there is no trial %q: choose from %s", name, strings.Join(TrialNames(), ", ")))
	}

	_, err := o.databaseConfig()
	return errors.Join(append(problems, err)...)
}

// databaseConfig never uses the sidecar's settings, which may lead to production.
func (o Options) databaseConfig() (testdb.Config, error) {
	source, url := "--database", o.Database
	if url == "" {
		source, url = DatabaseVariable, o.variable(DatabaseVariable)
	}

	if path := o.variable(DatabaseVariable + "_FILE"); url == "" && path != "" {
		content, err := os.ReadFile(path)
		if err != nil {
			return testdb.Config{}, fmt.Errorf("%s_FILE: %w", DatabaseVariable, err)
		}
		url = strings.TrimSpace(charset.Decode(content))
	}

	if url == "" {
		return testdb.Config{}, errors.New("--database or " + DatabaseVariable + " is required: " +
			"the service's test database, such as postgres://app@127.0.0.1/shop_test")
	}
	if o.Disposable == "" {
		return testdb.Config{}, errors.New("--disposable is required: verify leaves rows behind, adds triggers and " +
			"ends connections. Give the database's name to confirm that it may be spoiled")
	}

	return testdb.Config{
		Config:           database.Config{Variable: source, URL: secure.Secret(url)},
		Disposable:       o.Disposable,
		DisposableServer: o.DisposableServer,
	}, nil
}

func (o Options) variable(name string) string {
	for _, variable := range o.Environ {
		if value, found := strings.CutPrefix(variable, name+"="); found && value != "" {
			return value
		}
	}
	return ""
}

// queueName returns --queue, or else the first of QUEUES.
func (o Options) queueName() string {
	queues := config.ParseQueueList(cmp.Or(o.variable("RABBITONCE_QUEUES"), o.variable("QUEUES")))
	return cmp.Or(o.Queue, cmp.Or(queues...), defaultQueue)
}

var (
	// requestSetting matches the variables that shape requests, and addressSetting those of them that lead to a server.
	requestSetting = regexp.MustCompile(`^(RABBITONCE_)?(QUEUE_\w+_)?` +
		`(FORWARD_\w+|ORDERING|DEDUP_(MODE|ON_MISSING_ID)(_FILE)?)=`)
	addressSetting = regexp.MustCompile(`^\w*FORWARD_(URL|LOOKUP_URL|TABLE\w*|ON_UNKNOWN)(_FILE)?=`)
)

// queueSettings returns the settings under which the sidecar would send to url, which is the value of a flag.
func (o Options) queueSettings(flag, url string) (config.Queue, error) {
	// Package config requires a broker and a store. Neither is used.
	environ := []string{
		"RABBITMQ_URL=amqp://unused.invalid", "DEDUP_STORE=memory", "QUEUES=" + config.FormatQueueList(o.queueName()), "FORWARD_URL=" + url,
		"FORWARD_ON_UNKNOWN=retry", // which the handler is tested for, and under which its 500 and 409 ask for a retry
	}
	for _, variable := range o.Environ {
		if requestSetting.MatchString(variable) && !addressSetting.MatchString(variable) {
			environ = append(environ, variable)
		}
	}

	cfg, problems := config.Parse(environ)
	if len(cfg.Queues) != 1 {
		return config.Queue{}, errors.New("--queue must name one queue")
	}
	queue := cfg.Queues[0]

	switch {
	case queue.Forward.Batches():
		return queue, errors.New("verify cannot test batches: if the handler also takes single messages, " +
			"set FORWARD_BATCH=0 for this run")
	case queue.Forward.LongWork():
		return queue, errors.New("verify cannot test long work: if the handler can also finish within the request, " +
			"unset FORWARD_WORK_MAX for this run")
	case queue.Forward.Login != nil:
		return queue, errors.New("verify does not log in, because FORWARD_LOGIN_URL may lead to production: " +
			"unset FORWARD_LOGIN_* for this run, and write a token of the test system in place of {login-token} or {login-cookies}")
	case queue.Forward.LookupBody != nil, queue.Forward.HasQuery(), queue.Forward.HealthPath == proxyprobe.HealthByLookup:
		return queue, errors.New("verify cannot test a search: use check --dry-request for that. " +
			"If the handler also has an inbox, unset FORWARD_LOOKUP_* and FORWARD_HEALTH_PATH for this run")
	case queue.Forward.LookupText != "":
		return queue, errors.New("verify cannot test a search: use check --dry-request for that. " +
			"If the handler also has an inbox, unset FORWARD_LOOKUP_TEXT for this run")
	case len(problems) > 0:
		asFlags := strings.NewReplacer("FORWARD_URL", flag, "QUEUES", "--queue")
		return queue, errors.New(asFlags.Replace(strings.Join(config.Texts(problems), "\n")))
	}
	return queue, nil
}
