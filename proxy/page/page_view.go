package page

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/status"
)

// pageView is the status page, in the words and figures that its template places.
type PageView struct {
	Grade    status.Severity
	Headline string
	Sub      string
	Notices  []noticeView
	Parts    []partView
	Total    *tableView // of all queues, where there are several
	Queues   []queueView
	Warnings []string
	Version  string
	Started  time.Time
	Age      string // since the start
	Now      string
}

// noticeView is one thing to know of one queue or of several.
type noticeView struct {
	status.Notice
	Heading string
	Queues  []string
	All     bool   // of the queues
	More    int    // queues that Queues leaves out
	For     string // how long
	Words   []string
}

// partView is store, broker or services, in a line.
type partView struct {
	Name, State string
	Grade       status.Severity
}

// queueView is one queue.
type queueView struct {
	status.Queue
	Place   int // in the configuration: its name on the page
	Grade   status.Severity
	State   string
	Pace    string // of what is done
	Words   []string
	Table   tableView
	Letters []letterView
	Facts   []factView
	Open    bool
}

const (
	// openQueues is how many queues are shown with all their figures; of more, a reader opens what is wanted.
	openQueues = 3
	// namedQueues is how many queues a notice names.
	namedQueues = 8
	// saidMost is how many different errors a notice shows.
	saidMost = 3
)

// viewPage puts what is known into words. queues are in the order of the configuration; the page begins with those that
// stand still.
func ViewPage(s status.Status, queues []status.Snapshot, now time.Time) PageView {
	v := PageView{
		Version: s.Version, Started: s.Started, Warnings: s.Warnings, Age: span(now.Sub(s.Started)), Now: status.Clock(now),
	}
	var found []status.Notice // of all queues
	var names []string        // whose each is
	for i, q := range queues {
		of := status.Notices(q)
		for _, n := range of {
			found, names = append(found, n), append(names, q.Name)
		}
		v.Queues = append(v.Queues, viewQueue(i, q, of, len(queues) <= openQueues, now))
	}
	v.Notices = groupNotices(found, names, len(queues), now)
	v.Parts = viewParts(s, slices.ContainsFunc(found, func(n status.Notice) bool { return n.Name == status.ConditionBroker }), now)
	v.dropRepeated()
	v.Grade, v.Headline = headline(s, v.Queues, v.Notices)
	v.Sub = subline(s, queues, now)
	if len(queues) > 1 {
		v.Total = viewTotal(queues)
	}
	slices.SortStableFunc(v.Queues, func(a, b queueView) int { return cmp.Compare(b.Grade, a.Grade) })
	return v
}

// dropRepeated takes words from the queues that a notice above them says of all that it concerns.
func (v *PageView) dropRepeated() {
	for i := range v.Queues {
		v.Queues[i].Words = slices.DeleteFunc(v.Queues[i].Words, func(words string) bool {
			return slices.ContainsFunc(v.Notices, func(n noticeView) bool { return len(n.Words) == 1 && n.Words[0] == words })
		})
	}
}

// headline says first how many queues stand still, and why where there is one reason.
func headline(s status.Status, queues []queueView, found []noticeView) (status.Severity, string) {
	if s.State == status.StateDraining {
		return status.SeverityInfo, "Shutting down: " + underWay(s)
	}
	worst := status.SeverityOK
	for _, q := range queues {
		worst = max(worst, q.Grade)
	}
	concerned := 0
	for _, q := range queues {
		if q.Grade == worst {
			concerned++
		}
	}
	reason := because(found, worst)
	switch worst {
	case status.SeverityStopped:
		return worst, some(concerned, len(queues), "stands still", "stand still") + reason
	case status.SeveritySlowed:
		return worst, some(concerned, len(queues), "goes on slowly", "go on slowly") + reason
	case status.SeverityWarning:
		return worst, all(len(queues)) + ", but somebody should look" + reason
	}
	return status.SeverityOK, all(len(queues))
}

func all(queues int) string {
	if queues == 1 {
		return "The queue is consumed"
	}
	return fmt.Sprintf("All %d queues are consumed", queues)
}

func some(n, of int, singular, plural string) string {
	switch {
	case of == 1:
		return "The queue " + singular
	case n == of:
		return fmt.Sprintf("All %d queues %s", of, plural)
	case n == 1:
		return fmt.Sprintf("1 of %d queues %s", of, singular)
	}
	return fmt.Sprintf("%d of %d queues %s", n, of, plural)
}

// because follows a headline: the reason, the first of several.
func because(found []noticeView, g status.Severity) string {
	var reasons []string
	for _, n := range found {
		if n.Severity == g && !slices.Contains(reasons, n.What) {
			reasons = append(reasons, n.What)
		}
	}
	switch len(reasons) {
	case 0:
		return ""
	case 1:
		return ": " + reasons[0]
	case 2:
		return ": " + reasons[0] + ", and 1 more reason"
	}
	return fmt.Sprintf(": %s, and %d more reasons", reasons[0], len(reasons)-1)
}

func underWay(s status.Status) string {
	posts := int64(0)
	for _, q := range s.Queues {
		posts += q.InFlight
	}
	switch posts {
	case 0:
		return "no request is under way any more"
	case 1:
		return "1 request is still under way"
	}
	return number(uint64(posts)) + " requests are still under way"
}

// subline says what moves.
func subline(s status.Status, queues []status.Snapshot, now time.Time) string {
	if s.State == status.StateDraining {
		return "No new messages are taken. What has not begun went back to its queue; what is under way ends first, within SHUTDOWN_GRACE."
	}
	var r status.Recent
	held := false
	for _, q := range queues {
		r.Add(q.Recent)
		held = held || q.Waiting+q.InFlight > 0
	}
	switch {
	case r.Rates[status.TallyDone] > 0:
		return answer.Sentence(pace(r.Rates[status.TallyDone]) + " done in the last minute")
	case r.Sums[status.TallyDone] > 0:
		return "Nothing was done in the last minute; " + ofMessages(int(r.Sums[status.TallyDone])) + " in the " + lastMinutes(s, now) + "."
	case held || r.Sums != status.Counts{}:
		return "Nothing was done in the " + lastMinutes(s, now) + "."
	}
	return "No message has come in the " + lastMinutes(s, now) + "."
}

// lastMinutes is the time that a history covers.
func lastMinutes(s status.Status, now time.Time) string {
	if age := now.Sub(s.Started); age < status.HistoryLength*status.HistoryStep {
		return span(age) + " since the start"
	}
	return "last 15 minutes"
}

// groupNotices puts together what several queues have in common, worst first. What a condition says must be so for each of them:
// what differs is among the words.
func groupNotices(found []status.Notice, names []string, of int, now time.Time) []noticeView {
	type key struct{ name, remedy string }
	places := map[key]int{}
	var groups []noticeView
	for i, n := range found {
		k := key{n.Name, n.Remedy}
		place, known := places[k]
		if !known {
			place = len(groups)
			places[k] = place
			groups = append(groups, noticeView{Notice: n})
		}
		g := &groups[place]
		g.Queues = append(g.Queues, names[i])
		if !n.Since.IsZero() && n.Since.Before(g.Since) {
			g.Since = n.Since
		}
		if n.Said != "" && !slices.Contains(g.Words, n.Said) && len(g.Words) < saidMost {
			g.Words = append(g.Words, n.Said)
		}
	}
	for i := range groups {
		g := &groups[i]
		g.Heading, g.For = answer.Capitalize(g.What), lasts(g.Since, now)
		if g.All = of > 1 && len(g.Queues) == of; !g.All && len(g.Queues) > namedQueues {
			g.More, g.Queues = len(g.Queues)-namedQueues, g.Queues[:namedQueues]
		}
	}
	slices.SortStableFunc(groups, func(a, b noticeView) int { return cmp.Compare(b.Severity, a.Severity) })
	return groups
}

func lasts(since, now time.Time) string {
	if since.IsZero() {
		return ""
	}
	return span(now.Sub(since))
}

// viewParts are the three that the program depends on. A queue is without a consumer also while its service is away: that is
// no trouble of the broker.
func viewParts(s status.Status, brokerTrouble bool, now time.Time) []partView {
	store := partView{Name: "Store (Redis)", State: "answers, for " + span(now.Sub(s.Store.Since))}
	switch {
	case s.Store.Pending():
		store.State, store.Grade = "has not answered yet", status.SeverityInfo
	case !s.Store.Up:
		store.State, store.Grade = "does not answer, for "+span(now.Sub(s.Store.Since)), status.SeverityStopped
	}
	consumed, answering := 0, 0
	for _, q := range s.Queues {
		if q.Consumer.Up {
			consumed++
		}
		if q.Service.Up {
			answering++
		}
	}
	broker := countedPart("Broker (RabbitMQ)", consumed, len(s.Queues), "consumer")
	if !brokerTrouble && broker.Grade != status.SeverityOK {
		broker.Grade = status.SeverityInfo
	}
	return []partView{store, broker, countedPart("Services", answering, len(s.Queues), "service that answers")}
}

// countedPart says how many queues have something.
func countedPart(name string, n, of int, what string) partView {
	p := partView{Name: name, State: fmt.Sprintf("%d of %d queues have a %s", n, of, what)}
	switch {
	case of == 1 && n == 1:
		p.State = "the queue has a " + what
	case of == 1:
		p.State = "the queue has no " + what
	}
	switch {
	case n == 0:
		p.Grade = status.SeverityStopped
	case n < of:
		p.Grade = status.SeverityWarning
	}
	return p
}

func viewQueue(place int, q status.Snapshot, found []status.Notice, open bool, now time.Time) queueView {
	v := queueView{
		Queue: q.Queue, Place: place, State: "consumed", Open: open, Pace: pace(q.Recent.Rates[status.TallyDone]),
		Table: viewTable(q.Name, q.Recent, q.Counts), Letters: viewLetters(q.Reasons), Facts: viewFacts(q, now),
	}
	if q.State == status.StateDraining {
		v.State, v.Grade = "shutting down", status.SeverityInfo
	}
	for _, n := range found {
		if n.Severity > v.Grade {
			v.Grade, v.State = n.Severity, gradeState(n.Severity)+n.What
		}
		if n.Said != "" {
			v.Words = append(v.Words, n.Said)
		}
	}
	return v
}

// gradeState begins the state of a queue.
func gradeState(g status.Severity) string {
	switch g {
	case status.SeverityStopped:
		return "stands still: "
	case status.SeveritySlowed:
		return "goes on slowly: "
	}
	return "consumed: "
}
