/**
 * A scenario is plain data, so that both the cluster and the local file can run it, and so that it can be shrunk.
 *
 * @module
 */

export type Value = null | bigint | number | string | Uint8Array

export interface Statement {
  readonly sql: string
  readonly args?: readonly Value[] | undefined
  /** Whether it changes nothing. A call that has only such statements is a read. */
  readonly isQuery?: boolean
  /**
   * Set if the two results need not be equal:
   *
   * - `ignored`: the manual says that Synod accepts and ignores it, so the file does not run it.
   * - `refused`: the manual says that Synod refuses it with `SQLITE_ERROR`.
   * - `varies`: its rows describe the file or the process, and would differ between two files as well.
   */
  readonly difference?: 'ignored' | 'refused' | 'varies'
}

/** A call of one of the client's methods. `execute` has exactly one statement. */
interface SimpleCall {
  readonly type: 'execute' | 'batch' | 'migrate' | 'executeMultiple'
  readonly statements: readonly Statement[]
}

/** Its statements and its ending are sent without awaiting them. */
export interface TransactionCall {
  readonly type: 'transaction'
  /** A mode of `client.transaction()`, or `sql` for `client.execute('BEGIN')`. */
  readonly mode: 'deferred' | 'read' | 'sql'
  readonly statements: readonly Statement[]
  readonly ending: 'commit' | 'rollback'
}

export type Call = SimpleCall | TransactionCall

/** Calls that one client sends without awaiting them. */
export interface Burst {
  readonly client: number
  /** Whether the client first replaces its connection. */
  readonly reconnects: boolean
  readonly calls: readonly Call[]
}

/** A transaction of the mode `read`, which begins before the bursts of its round, and runs its queries during them. */
export interface Report {
  readonly client: number
  readonly statements: readonly Statement[]
}

/**
 * The bursts of a round are sent at the same time, by different clients. No burst uses anything that another one
 * changes, so they have the same results in any order.
 */
export interface Round {
  readonly bursts: readonly Burst[]
  readonly report?: Report | undefined
  /** Whether the round first waits until no member holds the write lock for an earlier transaction. */
  readonly startsIdle?: boolean
  /** The member that becomes the leader, and whether the bursts wait for that. */
  readonly handover?: { readonly member: number; readonly isAwaited: boolean } | undefined
}

export type Scenario = readonly Round[]

export const memberNames: readonly string[] = ['m0', 'm1', 'm2']

/** The first clients are embedded in a member. The others use the URL, and send each message to the next member. */
export const embeddedClientCount = 6
export const clientCount: number = embeddedClientCount + 2

export function usesUrl(client: number): boolean {
  return client >= embeddedClientCount
}

export function memberOf(client: number): number {
  return client % memberNames.length
}

export function isRead({ type, statements }: Call): boolean {
  return (type === 'execute' || type === 'batch') && statements.every(({ isQuery }) => isQuery === true)
}

export function statementsOf(scenario: Scenario): Statement[] {
  return scenario.flatMap(({ bursts, report }) => {
    const calls = bursts.flatMap((burst) => burst.calls)
    return [...calls.flatMap((call) => call.statements), ...(report?.statements ?? [])]
  })
}

export function scriptOf(statements: readonly Statement[]): string {
  return statements.map(({ sql }) => `${sql};`).join('\n')
}
