package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"rabbitonce/proxy/admin/adminclient"
	"rabbitonce/proxy/command/host"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/output/charset"
	"rabbitonce/proxy/pipeline/resolve/table"
)

// Options are the flags of the command.
type Options struct {
	Timeout time.Duration // for all checks together; those of a service also get the time for their turns of FORWARD_RATE
	Rate    float64       // messages per second, for the memory forecast; 0 if unknown

	// EnvFileErr is why the packaged settings could not be read, or nil.
	EnvFileErr error
	// EnvFileMistakes make the configuration invalid. Each names its file and line.
	EnvFileMistakes []string
	// EnvFileWarnings are like EnvFileMistakes, but leave the configuration valid.
	EnvFileWarnings []string

	// Host is the machine to check from. Only this module's tests set it.
	Host host.Host

	dryRequest  bool // off by default, because no request is harmless to every service
	dryBody     []byte
	dryWarning  string // about the file of dryBody
	dryLostMark bool   // its file began with a byte order mark

	hasInvalidSetting bool // its default has taken its place, so a request could do other work than intended

	tables *table.Pool // set by Run
}

// SetDryRequest makes the check POST body to each service. "@FILE" reads the body from a file.
func (o *Options) SetDryRequest(body string) error {
	o.dryRequest = true

	file, isFile := strings.CutPrefix(body, "@")
	if !isFile {
		o.dryBody = []byte(body)
		o.dryWarning = ""
		o.dryLostMark = false
		return nil
	}

	content, err := os.ReadFile(file)
	o.dryBody, o.dryWarning = charset.Sample(file, content)
	o.dryLostMark = len(o.dryBody) < len(content)
	return err
}

// checkSample reports a file for the dry request that is not in plain UTF-8.
func (o *Options) checkSample() []finding {
	if o.dryLostMark {
		return []finding{findingSubject("sample").info("the file%s", charset.MarkLeftOut)}
	}
	if o.dryWarning == "" {
		return nil
	}
	return []finding{findingSubject("sample").warn(o.dryWarning, noRemedy)}
}

// Run runs all checks and always returns a full report. The error is a UsageError if the configuration is invalid,
// and another error if any other check failed.
func Run(ctx context.Context, environ []string, version string, options Options) (Report, error) {
	unlimited := ctx
	ctx, cancel := withTimeout(ctx, options.Timeout)
	defer cancel()

	cfg, ofSettings := options.Host.Parse(environ)
	cfg.Version = version
	cfg.Warnings = slices.Concat(options.EnvFileWarnings, cfg.Warnings)
	problems := slices.Concat(options.EnvFileMistakes, blameEnvFile(ofSettings, options.EnvFileErr))
	options.hasInvalidSetting = len(options.EnvFileMistakes) > 0 || len(ofSettings) > 0

	process := adminclient.Process{Environ: environ, Dial: options.Host.Dial}
	options.tables = table.NewPool()
	defer options.tables.Close()

	checks := []checkFunc{
		func() []finding { return checkConfig(cfg, problems) },
		options.checkSample,
		func() []finding { return checkBroker(ctx, cfg) },
		func() []finding { return checkStore(ctx, cfg, options.Rate) },
		func() []finding { return checkReplicas(ctx, cfg) },
		func() []finding { return checkOutbox(ctx, cfg.Publish.Outbox) },
	}
	for _, queue := range cfg.Queues {
		checks = append(checks, func() []finding {
			ctx, cancel := withTimeout(unlimited, options.Timeout+timeForTurns(queue.Forward.Rate))
			defer cancel()

			return checkService(ctx, queue, options)
		})
		checks = append(checks, func() []finding { return checkTable(ctx, options.tables, queue) })
	}
	checks = append(checks, func() []finding { return checkConcurrency(cfg.Queues) })
	checks = append(checks, func() []finding { return checkProcess(ctx, process, cfg) })
	checks = append(checks, func() []finding { return checkConsumers(ctx, process, cfg) })

	findings := dropRepeats(inParallel(checks))
	findings = append(findings, adviseOnWorkers(cfg.Queues, findings)...)
	findings = append(findings, noteRepeats(cfg)...)

	report := newReport(findings)
	switch {
	case options.hasInvalidSetting:
		return report, output.Usagef("check: the configuration is invalid")
	case report.Worst == levelFail:
		return report, errors.New("check: at least one check failed")
	}
	return report, nil
}

func withTimeout(ctx context.Context, limit time.Duration) (context.Context, context.CancelFunc) {
	errTimeout := fmt.Errorf("timed out after %v (--timeout)", limit.Round(time.Millisecond))
	return context.WithTimeoutCause(ctx, limit, errTimeout)
}

// isTimedOut does not ask ctx.Err, because a socket can time out before ctx does.
func isTimedOut(ctx context.Context) bool {
	deadline, hasDeadline := ctx.Deadline()
	return hasDeadline && !time.Now().Before(deadline)
}

// checkFunc runs one check that is independent of the others.
type checkFunc func() []finding

// inParallel runs checks concurrently and returns their findings in order.
func inParallel(checks []checkFunc) []finding {
	results := make([][]finding, len(checks))

	var wg sync.WaitGroup
	for i, check := range checks {
		wg.Go(func() { results[i] = check() })
	}
	wg.Wait()

	return slices.Concat(results...)
}

const invalidConfig = "not checked: the configuration is invalid"

// blameEnvFile returns the texts of the problems. If readErr is not nil, it replaces those of unset settings, which are
// probably in the file that could not be read.
func blameEnvFile(problems []config.Problem, readErr error) []string {
	if readErr == nil && config.LacksAllRequired(problems) {
		return append([]string{config.NoSettings}, config.Texts(problems)...)
	}
	if readErr == nil {
		return config.Texts(problems)
	}

	remaining := []string{readErr.Error() + ": use sudo or --env-file"}
	for _, problem := range problems {
		if !problem.IsUnset {
			remaining = append(remaining, problem.Text)
		}
	}
	return remaining
}

func checkConfig(cfg *config.Config, problems []string) (findings []finding) {
	const subject = findingSubject("configuration")

	if len(problems) == 0 {
		queues := cmp.Or(config.FormatQueueList(cfg.QueueNames...), "only publishing")
		findings = append(findings, subject.ok("%d queue(s): %s", len(cfg.Queues), queues))
	}

	for _, problem := range problems {
		findings = append(findings, subject.fail(problem, noRemedy))
	}
	for _, note := range cfg.Notes {
		findings = append(findings, subject.info("%s", note))
	}
	for _, warning := range cfg.Warnings {
		findings = append(findings, subject.warn(warning, noRemedy))
	}

	if len(problems) == 0 {
		findings = append(findings, noteLongShutdown(cfg)...)
	}
	return findings
}
