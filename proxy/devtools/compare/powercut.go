package main

import (
	"context"
	"errors"
	"strconv"

	"rabbitonce/proxy/test/kit/testkit"
)

// powerCut kills the consumer and Redis while the service works. Redis loses what it has written since the order came, as it
// can with appendfsync everysec. It is the cell's own, because the others must not see it restart.
func powerCut(c *cell, ctx context.Context) (err error) {
	args := append(testkit.SyncsEverySecond(), "--databases", strconv.Itoa(c.database+1))
	c.ownRedis, err = testkit.StartRedis(ctx, testkit.RedisOptions{Args: args})
	if err != nil {
		return err
	}

	c.store.Retarget(c.ownRedis.Addr)
	if err := errors.Join(c.kill(), c.startAgain(ctx)); err != nil {
		return err
	}
	cutRedis, err := c.ownRedis.PlanPowerCut()
	if err != nil {
		return err
	}

	answer := c.way.Barrier(testkit.ToClient, testkit.Contains("HTTP/1."))
	defer answer.Drop()
	if err := errors.Join(c.publish(ctx, 1), answer.Wait(ctx), c.kill(), cutRedis()); err != nil {
		return err
	}

	answer.Drop()
	return errors.Join(c.ownRedis.Start(ctx), c.startAgain(ctx))
}
