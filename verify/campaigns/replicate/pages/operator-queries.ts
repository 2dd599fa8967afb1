/**
 * The queries of `synod replicate sql`. Each runs in a child process, which also sees the pending commits. Its result
 * must still be that of a state which the member has applied.
 *
 * @module
 */
import childProcess from 'node:child_process'
import { EventEmitter } from 'node:events'
import { isDeepStrictEqual } from 'node:util'
import { choose, messageOf, present } from 'synod/internal/core'
import { StorageFailure } from 'synod/internal/machine'
import { nodeSqlite } from '../../../../packages/synod/src/sqlite/node-sqlite.ts'
import type { SupervisedJob } from '../../../../packages/synod/src/sqlite/operator/query-programs.ts'
import type { Host } from './host.ts'
import { hasLockOn } from './locks.ts'
import { readsMax } from './reads.ts'
import { executeIn, longValuesQuery, type Observed } from './reference.ts'
import { replace } from './replace.ts'
import { resultOf, type Steps } from './steps.ts'

const timeLimit = 2000
/** The longest time that a process takes to start, and then again to respond. */
const delayMsMax = 60

export function beginOperatorQuery(host: Host): void {
  if (host.reads.size >= readsMax || host.member.index === 0 || host.isBusy || host.isPreparing) return

  const query = runQuery(host)
  query.next()
  host.reads.add(query)
}

function* runQuery(host: Host): Steps {
  const { member, trial } = host
  const firstIndex = member.index
  const request = { sql: longValuesQuery, limit: 1, timeLimit }
  member.save()

  let found: unknown
  try {
    found = yield* resultOf(member.storage.querySaved(request, new AbortController().signal))
  } catch (error) {
    const isExpected = host.damage !== undefined || messageOf(error).includes('try again')
    if (error instanceof StorageFailure || !isExpected) throw error
    return
  }
  if (host.hasChangedBytes) return

  const indexes = Array.from({ length: member.index - firstIndex + 1 }, (_, at) => firstIndex + at)
  const results = indexes.map((index) => trial.log.stateAt(index).find(({ sql }) => sql === longValuesQuery))

  // A rebuild that fails halfway can leave the database without that table.
  const wasApplied = results.some((expected) => expected === undefined || isDeepStrictEqual(found, expected))

  const details = (): string => `${host.name} has given an operator data that it has not applied since ${firstIndex}`
  trial.checks.demand('a query sees the applied state', wasApplied, details)
  trial.checks.count("operators' queries")
}

/** Lets the members' child processes run on this thread, in simulated time. Returns a function that ends this. */
export function imitateQueryProcesses(hosts: readonly Host[]): () => void {
  return replace(childProcess, { spawn: () => new QueryProcess(hosts) })
}

/** The part of a `ChildProcess` that a query uses. */
class QueryProcess extends EventEmitter {
  private readonly hosts: readonly Host[]

  constructor(hosts: readonly Host[]) {
    super()
    this.hosts = hosts
  }

  /** It has started at once, so that `send` sees the member as it was when it asked for the process. */
  override on(event: string, listener: (...values: unknown[]) => void): this {
    if (event === 'spawn') listener()
    return super.on(event, listener)
  }

  send({ job }: SupervisedJob): void {
    const owner = this.hosts.find(({ member }) => member.path === job.path)
    const host = present(owner, 'a member has this file')

    // Without the member's lock, a real process would reset the WAL index under it.
    const mayLackLock = host.hasLostLocks && host.damage === undefined && host.trial.plan.writesIndex && !host.isBusy
    if (mayLackLock && !hasLockOn(job.path))
      host.backgroundError ??= new Error("an operator's query has started while its member had no lock")

    this.respond(host, job.sql).catch((error: unknown) => this.emit('error', error))
  }

  private async respond(host: Host, sql: string): Promise<void> {
    const { clock, random } = host.trial

    await clock.sleep(choose(random, delayMsMax))
    const result = queryFromOutside(host, sql)

    await clock.sleep(choose(random, delayMsMax))
    this.emit('message', { result })
  }

  kill(): void {
    this.removeAllListeners('message')
  }
}

function queryFromOutside({ damage, member }: Host, sql: string): Observed {
  // A connection to a file that was replaced would truncate the WAL index, and so end the simulation with SIGBUS.
  if (damage !== undefined) throw new Error('the files are damaged')

  using db = new (nodeSqlite().DatabaseSync)(member.path, { readOnly: true })
  return executeIn(db, { sql, values: [] })
}
