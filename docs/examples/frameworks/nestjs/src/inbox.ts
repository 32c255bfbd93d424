import { Injectable } from '@nestjs/common';
import { isObservable, lastValueFrom, type Observable } from 'rxjs';
import { DataSource, type EntityManager } from 'typeorm';

const INSERT = `INSERT INTO processed_messages (message_id, consumer_name) VALUES ($1, $2)
  ON CONFLICT DO NOTHING RETURNING 1`;
const NO_SAVEPOINT = ['25P01', '3B001'];

export type Work = (db: EntityManager) => Promise<unknown> | Observable<unknown>;

/** No retry can help. */
export class InvalidMessage extends Error {}

/** The key may be committed with half of the work, so the inbox would skip a retry. */
export class TransactionEnded extends InvalidMessage {}

/** Rolls the work back, and asks for a retry that counts no attempt. */
export class Busy extends Error {}

@Injectable()
export class Inbox {
  constructor(private readonly source: DataSource) {}

  /** Returns the work's result after the commit, or undefined for a duplicate. */
  once(id: string | undefined, queue: string, work: Work): Promise<unknown> {
    return this.source.transaction(async (db) => {
      const isNew = !id || (await db.query(INSERT, [id, queue])).length === 1;
      return isNew ? runGuarded(db, work) : undefined;
    });
  }
}

async function runGuarded(db: EntityManager, work: Work): Promise<unknown> {
  await db.query('SAVEPOINT inbox');
  try {
    let result: unknown = await work(db);
    if (isObservable(result)) result = await lastValueFrom(result, { defaultValue: undefined });

    await db.query('RELEASE SAVEPOINT inbox'); // fails if the work has ended the transaction, or swallowed an SQL error
    return result;
  } catch (cause) {
    const hasEnded = await db.query('ROLLBACK TO inbox').then(() => false, ({ code }) => NO_SAVEPOINT.includes(code));
    throw hasEnded ? new TransactionEnded('remove COMMIT and ROLLBACK from the work', { cause }) : cause;
  }
}
