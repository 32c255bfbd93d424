//go:build release

package alerts

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

var searching = []string{
	"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=http://" + world.ServiceAddress + "/search?q={id}", "FORWARD_LOOKUP_TEXT=[{id}]",
	"FORWARD_HEALTH_PATH=/health", "FORWARD_STATUS_DONE=204", "FORWARD_STATUS_UNKNOWN=499-599",
}

var searchBroken = []string{"RabbitonceSearchBroken"}

var searchSituations = []situation{
	{
		name: "a broken search on an idle queue", settings: searching, play: searchThat(broken), raises: searchBroken, never: critical,
		within: time.Hour + 8*time.Minute, // it is tested hourly
	},
	{name: "a search that misses new work", settings: searching, play: blindSearchMeets(success), raises: searchBroken, never: critical},
	{
		name: "a broken search that is also the health check", settings: slices.Concat(searching, []string{"FORWARD_HEALTH_PATH=lookup"}),
		play: searchBreaksUnderTraffic, raises: searchBroken, never: critical,
	},
	{
		name: "a message waits for the search", settings: searching, play: blindSearchMeets(world.Reply{Drop: true}),
		raises: []string{"RabbitonceSearchUntrusted"},
	},
}

func findsFirstMessage(r world.Request) world.Reply {
	if strings.HasSuffix(r.Path, "?q=m-0") {
		return world.Reply{Status: http.StatusOK, Body: "[m-0]"}
	}
	return purged(r)
}

func purged(world.Request) world.Reply { return world.Reply{Status: http.StatusNoContent} }

func inMaintenance(world.Request) world.Reply { return unavailable }

func broken(r world.Request) world.Reply {
	if r.Path == "/health" {
		return success
	}
	return serverError
}

// startSearching starts a replica whose search then finds one success.
func startSearching(s *scene) {
	s.HandleGet(func(r world.Request) world.Reply {
		if len(s.Requests("m-0")) == 0 {
			return purged(r)
		}
		return findsFirstMessage(r)
	})
	s.replicas = append(s.replicas, s.Start("first"))
	s.publish(1)
	s.pass(time.Minute)
}

// searchThat lets the application answer every GET in this way while the queue is idle, until 7 minutes after the hourly test.
func searchThat(answer func(world.Request) world.Reply) func(*scene) {
	return func(s *scene) {
		startSearching(s)

		s.HandleGet(answer)
		s.pass(time.Hour + 7*time.Minute)
		s.replicas[0].WantMetric("rabbitonce_search_up", 0)

		s.HandleGet(findsFirstMessage)
		s.pass(2 * time.Minute)
		s.replicas[0].WantMetric("rabbitonce_search_up", 1)
	}
}

// blindSearchMeets publishes one message that gets this reply, while the search finds nothing.
func blindSearchMeets(reply world.Reply) func(*scene) {
	return func(s *scene) {
		startSearching(s)

		s.HandleGet(purged)
		load{reply: reply, first: 1, length: 9 * time.Minute}.play(s)
	}
}

func searchBreaksUnderTraffic(s *scene) {
	startSearching(s)

	s.HandleGet(broken)
	s.publishSteadily(9*time.Minute, time.Minute)
}
