package check

import (
	"rabbitonce/dedup/id"
	"rabbitonce/proxy/config"
)

// searchWording holds what the findings of a dry request say differently about a search by HTTP and one in SQL.
type searchWording struct {
	filter  string // the setting that leaves out failed items
	widen   string // the remedy for saved work that is not found
	lagging string // what it means if the work appears late
	unlag   string // its remedy
	caveat  string // what a test that has passed cannot show
	aboutID string // follows the remedy for work that is not found
}

const turnSearchOff = "set FORWARD_ON_UNKNOWN=deadletter in place of the FORWARD_LOOKUP_* settings"

func wordingFor(queue *config.Queue, sample []byte) searchWording {
	if !queue.Forward.HasQuery() {
		return searchWording{
			filter: "FORWARD_LOOKUP_URL",
			widen: "let FORWARD_LOOKUP_URL list every state except those that mean failure, " +
				"and search and show the field that holds FORWARD_LOOKUP_TEXT",
			lagging: "An index that lags can lose entries in a crash, and their work would be repeated",
			unlag:   "use a search that reads the database (in Gitea, ISSUE_INDEXER_TYPE = db), or " + turnSearchOff,
			caveat: "This test cannot vouch for a separate index, " +
				"which may lose entries in a crash: make sure that the search reads the database",
		}
	}

	wording := searchWording{
		filter: "FORWARD_LOOKUP_BODY",
		widen: "name the service's own database in FORWARD_LOOKUP_URL, and let FORWARD_LOOKUP_BODY search the column that holds {" +
			queue.Query.Shown + "}, in every row that a success leaves",
		lagging: "The service writes that row after its answer, so work that is still waiting would be repeated",
		unlag:   "query a table that the request itself writes, or " + turnSearchOff,
		caveat:  "Make sure that every kind of message in the queue leaves such a row, and that no failure does",
	}

	_, hasID := queue.Dedup.IDFrom.Identify(id.Envelope{Body: sample})
	if !hasID && queue.Query.Shown == "id" {
		wording.aboutID = ". The sample has no ID, so check has made one up: if the service stores the ID from the body, " +
			"name its place for this check, as in DEDUP_ID_FROM=json:/orderId"
	}
	return wording
}
