import { AsyncLocalStorage } from 'node:async_hooks'
import { messageOf, Rejected, type Halt, type Logger } from '../core/index.ts'
import { startInterval, withResolvers } from '../platform/index.ts'
import { defaultTimeout } from '../replicate/execution/abandonment.ts'
import type { Replicated } from '../replicate/index.ts'
import { replicaOf } from '../replicate/replicated.ts'
import { throwWithCode } from '../replicate/start.ts'
import { Transactions } from '../replicate/transactions/transactions.ts'
import { guardedLogger } from '../runtime/index.ts'
import type { SqlChange, SqlState } from '../sqlite/interactive/contract.ts'
import { LibsqlClient } from './client/client.ts'
import { guestWrites } from './client/portable-writes.ts'
import type { Settings } from './config.ts'
import { claimDirectory, releaseDirectory, type Claimant } from './directory-claims.ts'
import { Gate } from './gate.ts'
import { clientMember, type ClientMember } from './member.ts'
import { offerSwitchToPages } from './page-switch.ts'
import { PendingCalls } from './pending-calls.ts'
import { runSetup } from './setup.ts'
import type { SqlSource } from './source.ts'
import { startDatabase } from './start-database.ts'
import { Upkeep } from './upkeep.ts'

/** How often the calls that wait for the start or for a setup are checked for their timeout, in milliseconds. */
const checkPeriod = 100
const maintenancePeriod = 250

interface Running {
  readonly replicated: Replicated<SqlState, never, unknown>
  readonly transactions: Transactions<SqlState, SqlChange>
}

/** One run of a client's member: its start, its setup, and its stop. `reconnect` creates a new one. */
export class Incarnation implements Claimant {
  /** Takes calls at any time. Closing it stops the member. */
  readonly client: LibsqlClient
  readonly member: Promise<ClientMember>
  /** Resolves once the member has stopped and released its directory, for whatever reason. It never rejects. */
  readonly stopped: Promise<void>
  private readonly settings: Settings
  private readonly log: Logger
  private readonly gate = new Gate()
  /** For all the code that `setup` calls, this holds a client that bypasses the gate, and replaces `client`. */
  private readonly setupClient = new AsyncLocalStorage<LibsqlClient>()
  private readonly pendingCalls = new PendingCalls()
  private readonly stopRequest = withResolvers<void>()
  /** Ends the waits of a member that has not started yet, and the backup before a switch to pages. */
  private readonly startCanceler = new AbortController()
  /** Like `stopped`, but rejects if the member could not be closed. */
  private readonly closed: Promise<void>

  constructor(settings: Settings) {
    this.settings = settings
    this.log = guardedLogger(settings.member.log)

    const source = this.pendingCalls.trackSource(this.gate)
    this.client = new LibsqlClient(source, { intMode: settings.intMode, close: () => this.close() })

    const starting = this.pendingCalls.track(this.start())
    this.member = starting.then(({ replicated }) =>
      clientMember({ replicated, pendingCalls: this.pendingCalls, servesCalls: () => this.gate.isOpen }),
    )
    this.closed = this.runUntilStopped(starting)

    // The program need not await `member` or `close`, so their failures are handled here too.
    this.member.catch((error: unknown) => this.reportFailedStart(error))
    this.stopped = this.closed.catch((error: unknown) => this.log.error('cannot close the member', { error }))
  }

  get isStopping(): boolean {
    return this.gate.isShut
  }

  /** The client that serves the calling code. Calls from `setup` must not wait for `setup`. */
  get callersClient(): LibsqlClient {
    return this.setupClient.getStore() ?? this.client
  }

  private close(): Promise<void> {
    this.stop(new Rejected('the client was closed', { code: 'stopping' }))
    return this.closed
  }

  /** Fails the calls that have not reached the member with `error`, and begins to close the member. */
  private stop(error: unknown): void {
    this.gate.shut(error)
    this.startCanceler.abort(error)
    this.stopRequest.resolve()
  }

  private async start(): Promise<Running> {
    const { member, transactionTimeLimits: timeLimits, reads } = this.settings
    await claimDirectory(member.data, this).catch(throwWithCode)

    const replicated = await this.launch().catch(throwWithCode)
    return {
      replicated,
      transactions: new Transactions<SqlState, SqlChange>(replicated, {
        timeLimits,
        reads,
        guestWrites: guestWrites(),
      }),
    }
  }

  /** Calls time out while the start waits for something, but not while it works, as during an import. */
  private async launch(): Promise<Running['replicated']> {
    let waitReason: string | undefined
    const onWait = (reason: string | undefined): void => {
      waitReason = reason
    }

    const check = startInterval(() => {
      if (waitReason !== undefined) this.countWait(`this member had started: ${waitReason}`)
    }, checkPeriod)

    try {
      return await startDatabase(this.settings, this.log, { signal: this.startCanceler.signal, onWait })
    } finally {
      clearInterval(check)
    }
  }

  private reportFailedStart(error: unknown): void {
    const wasClosed = error instanceof Rejected && error.detail.code === 'stopping'
    if (!wasClosed) this.log.error(`cannot start: ${messageOf(error)}`, { error })
  }

  private async runUntilStopped(starting: Promise<Running>): Promise<void> {
    try {
      const running = await starting.catch((error: unknown) => this.stop(error))
      if (running === undefined) return

      void running.replicated.closed.then((halt) => halt && this.stop(haltError(halt)))
      void this.pendingCalls.track(this.openGate(running))
      const maintenance = this.startMaintenance(running)

      await this.stopRequest.promise
      clearInterval(maintenance)
      await this.pendingCalls.track(closeMember(running))
    } finally {
      this.pendingCalls.close()
      releaseDirectory(this.settings.member.data, this)
    }
  }

  /** Starts what the member does by itself whenever it is ready, and has finished `setup`. */
  private startMaintenance({ replicated, transactions }: Running): ReturnType<typeof startInterval> {
    const { log, settings } = this
    const upkeep = new Upkeep({ replica: replicaOf(replicated), source: transactions, log })
    const switchParts = { replicated, log, data: settings.member.data, isRequested: settings.switchToPages }
    let hasOfferedSwitch = false

    const timer = startInterval(() => {
      if (!this.gate.isOpen || !replicated.ready) return

      if (!hasOfferedSwitch) void offerSwitchToPages({ ...switchParts, signal: this.startCanceler.signal })
      hasOfferedSwitch = true
      void upkeep.review()
    }, maintenancePeriod)
    return timer.unref()
  }

  /** Runs `setup`, if there is one, and then lets the calls through. It never rejects. */
  private async openGate(running: Running): Promise<void> {
    const { setup, setupTimeLimit: timeLimit } = this.settings
    const { transactions } = running
    if (setup === undefined) return this.gate.open(transactions)

    const quorumCheck = startInterval(() => this.checkQuorum(running), checkPeriod)
    try {
      const finished = runSetup({ transactions, timeLimit, log: this.log }, (source) => this.callSetup(setup, source))

      // A setup that never ends must not outlast the member.
      await Promise.race([finished, this.stopRequest.promise])
      this.gate.open(transactions)
    } catch (cause) {
      const error = setupError(cause)
      if (!this.isStopping) this.log.error(error.message, { error: cause })
      this.stop(error)
    } finally {
      clearInterval(quorumCheck)
      // On some runtimes, a storage slows down every promise in the process until it is disabled.
      this.setupClient.disable()
    }
  }

  private async callSetup(setup: NonNullable<Settings['setup']>, exclusiveSource: SqlSource): Promise<void> {
    if (this.isStopping) return
    const source = this.pendingCalls.trackSource(exclusiveSource)

    // A migrator may close its argument when it is done. That must affect neither the member nor the outer client.
    const options = { intMode: this.settings.intMode, close: async () => {} }
    const argument = new LibsqlClient(source, options)
    const outerSubstitute = new LibsqlClient(source, options)

    try {
      await this.setupClient.run(outerSubstitute, setup, argument)
    } finally {
      for (const client of [argument, outerSubstitute]) client.releaseConnection()
    }
  }

  private checkQuorum({ replicated }: Running): void {
    if (replicated.ready) return this.gate.quorumSeen()

    const { problem = 'it is not ready' } = replicaOf(replicated).events
    this.countWait(`this member had run \`setup\`: ${problem}`)
  }

  /** The time is counted in checks, so that a migration that blocks the event loop makes no call time out. */
  private countWait(awaited: string): void {
    const { timeout = defaultTimeout() } = this.settings.member
    const createError = (): Rejected => new Rejected(`the call timed out before ${awaited}`, { code: 'no-leader' })
    this.gate.quorumMissed(checkPeriod, timeout, createError)
  }
}

async function closeMember({ replicated, transactions }: Running): Promise<void> {
  await transactions.drain()
  await replicated.close()
}

function setupError(cause: unknown): Error {
  const isTooSlow = cause instanceof Rejected && cause.detail.code === 'too-slow'
  const advice = isTooSlow ? '. Raise `setupTimeLimit`, unless `setup` waits for a call that was made outside it' : ''

  const error = new Error(`setup failed: ${messageOf(cause)}${advice}`, { cause })
  return Object.assign(error, { code: 'SYNOD_SETUP_FAILED' })
}

function haltError({ code, message, cause }: Halt): Error {
  return Object.assign(new Error(`this member has stopped: ${message}`, { cause }), { code })
}
