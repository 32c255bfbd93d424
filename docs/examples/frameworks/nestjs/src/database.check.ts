import { Injectable, Logger } from '@nestjs/common';
import { DataSource } from 'typeorm';
import type { PostgresDriver } from 'typeorm/driver/postgres/PostgresDriver.js';

@Injectable()
export class DatabaseCheck {
  constructor(private readonly source: DataSource) {}

  /** Opens a connection of its own, because the pool may be busy. */
  async isUp(): Promise<boolean> {
    const { postgres, master: pool } = this.source.driver as PostgresDriver;
    const { password } = pool.options; // hidden from the spread below
    const db = new postgres.Client({ ...pool.options, password, connectionTimeoutMillis: 2000 });
    db.on('error', (error: Error) => Logger.warn(error.message, DatabaseCheck.name));

    try {
      await db.connect();
      return true;
    } catch (error) {
      const { message, code } = error as NodeJS.ErrnoException;
      Logger.warn(`database is down: ${message || code}`, DatabaseCheck.name);
      return false;
    } finally {
      void db.end();
    }
  }
}
