package simulation

import (
	"net/http"
	"strings"
	"testing"
	"time"

	judge "rabbitonce/proxy/test/faults/check"
	"rabbitonce/proxy/test/kit/must"
)

func TestTheBooksExcuseOnlyWhatTheManualStates(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	first := func(process string, answer appAnswer, ended int64, work workKind, committed int64) *entry {
		return &entry{process: process, began: at(0), answer: answer, ended: at(ended), work: work, committed: at(committed)}
	}
	gateway := pageOf(http.StatusBadGateway)
	failure := appAnswer{status: http.StatusServiceUnavailable, action: "fail"}

	for name, c := range map[string]struct {
		first    *entry
		repeatAt int64 // the second of a search, which a repeat follows; 0: there is none
		want     string
	}{
		"no work":                                  {first("alive", gateway, 1, workNone, 1), 0, "without its work"},
		"half after a slow Delivery-Action":        {first("alive", failure, 11, workHalf, 0), 0, "half of its work"},
		"half after a slow rejection":              {first("alive", restAPI.rejection, 11, workHalf, 0), 0, "half of its work"},
		"half after a gateway's error":             {first("alive", gateway, 1, workHalf, 0), 0, string(halfFoundInDoubt)},
		"a repeat of work that was visible":        {first("alive", gateway, 1, workWhole, 1), 61, "saved twice"},
		"a late commit after a quick error":        {first("alive", gateway, 1, workWhole, 90), 61, string(commitsTooLate)},
		"a late commit after a slow error":         {first("alive", gateway, 11, workWhole, 90), 61, "saved twice"},
		"a commit after the wait for a slow error": {first("alive", gateway, 11, workWhole, 250), 241, "saved twice"},
		"a commit in four minutes of a crash":      {first("killed", appAnswer{}, 1, workWhole, 239), 238, "saved twice"},
		"a commit later after a crash":             {first("killed", appAnswer{}, 1, workWhole, 250), 241, string(commitsTooLate)},
	} {
		t.Run(name, func(t *testing.T) {
			b := &book{id: "m", entries: []*entry{c.first}}
			if c.repeatAt > 0 {
				b.lookups = []lookupEntry{{at: at(c.repeatAt)}}
				b.entries = append(b.entries, &entry{began: at(c.repeatAt + 1), work: workWhole})
			}

			w := &simulation{
				schedule: &schedule{timeout: time.Minute, app: &appPlan{searches: true, ordering: "none"}},
				app:      &application{books: map[string]*book{b.id: b}},
				operator: &operator{cases: map[string]*operatorCase{}},
				history: judge.History{
					Publications: []judge.Publication{{ID: judge.ID{Value: b.id}, Confirmed: true}},
					Processes:    []judge.Process{{Name: "killed", Killed: true, Life: judge.Span{To: at(1)}}},
				},
			}
			w.judgeBooks()

			must.Contain(t, strings.Join(append(w.problems, w.events...), "\n"), c.want)
		})
	}
}
