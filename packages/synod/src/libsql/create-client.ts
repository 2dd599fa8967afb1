import type { Client as SqlClient, InArgs, InStatement, ResultSet } from './client/client-interface.ts'
import type { Transaction, TransactionMode } from './client/client-interface.ts'
import type { GivenStatement } from './client/statement.ts'
import { readConfig, type Config, type Settings } from './config.ts'
import { Incarnation } from './incarnation.ts'
import type { ClientMember } from './member.ts'

/** The result of `createClient`. It is assignable to the type `Client` of `@libsql/client`. */
export interface Client extends SqlClient {
  /** Resolves once the member has started, even without a quorum. Rejects if it cannot start. */
  readonly member: Promise<ClientMember>
  /**
   * Rolls back the open transactions, waits up to 3 seconds for the other calls, and stops the member. The promise need
   * not be awaited: a new client for the same directory waits for it.
   */
  close(): Promise<void>
  /**
   * Rolls back the open transaction. If the client was closed or has failed, it starts the member again, which runs
   * `setup`. `member` is then a new promise.
   */
  reconnect(): void
}

/**
 * Starts one member of a cluster that replicates a SQLite database, and returns a client with the interface of
 * `@libsql/client`. It needs Node.js 24.12 or later.
 *
 * Invalid options throw a `TypeError` at once. The member starts in the background, and calls wait for that and for
 * `setup`. If the start fails, each call fails with that error, whose `code` is the same as in `replicate`.
 */
export function createClient(config: Config): Client {
  return new MemberClient(readConfig(config))
}

/** Passes each call to the member's latest incarnation. */
class MemberClient implements Client {
  readonly #settings: Settings
  #incarnation: Incarnation

  constructor(settings: Settings) {
    this.#settings = settings
    this.#incarnation = new Incarnation(settings)

    const { signal } = settings
    if (signal?.aborted === true) void this.close()
    else signal?.addEventListener('abort', () => void this.close(), { once: true })
  }

  get member(): Promise<ClientMember> {
    return this.#incarnation.member
  }

  get closed(): boolean {
    return this.#incarnation.client.closed
  }

  get protocol(): string {
    return this.#incarnation.client.protocol
  }

  execute(statement: InStatement, args?: InArgs): Promise<ResultSet> {
    return this.#incarnation.callersClient.execute(statement, args)
  }

  batch(statements: GivenStatement[], mode?: TransactionMode): Promise<ResultSet[]> {
    return this.#incarnation.callersClient.batch(statements, mode)
  }

  migrate(statements: InStatement[]): Promise<ResultSet[]> {
    return this.#incarnation.callersClient.migrate(statements)
  }

  transaction(mode?: TransactionMode): Promise<Transaction> {
    return this.#incarnation.callersClient.transaction(mode)
  }

  executeMultiple(sql: string): Promise<void> {
    return this.#incarnation.callersClient.executeMultiple(sql)
  }

  sync(): Promise<never> {
    return this.#incarnation.callersClient.sync()
  }

  reconnect(): void {
    this.#settings.signal?.throwIfAborted()

    if (this.#incarnation.isStopping) this.#incarnation = new Incarnation(this.#settings)
    else this.#incarnation.callersClient.reconnect()
  }

  close(): Promise<void> {
    return this.#incarnation.client.close()
  }
}
