import { AsyncLocalStorage } from 'node:async_hooks'
import { messageOf, Rejected, type Halt, type Logger } from '../../core/index.ts'
import { startInterval, startTimeout, withResolvers } from '../../platform/index.ts'
import { statementMonitors } from '../../replicate/admin/running-statements.ts'
import { scriptWriters } from '../../replicate/admin/sql-access.ts'
import { defaultTimeout } from '../../replicate/execution/abandonment.ts'
import type { Replicated } from '../../replicate/index.ts'
import { exposition } from '../../replicate/monitoring/prometheus.ts'
import { replicaOf } from '../../replicate/replicated.ts'
import { throwWithCode } from '../../replicate/startup/start-errors.ts'
import { drainMs, Transactions } from '../transactions/transactions.ts'
import { guardedLogger } from '../../runtime/index.ts'
import type { SqlChange, SqlState } from '../sql/contract.ts'
import { ClusterStatements } from '../activity/cluster-statements.ts'
import { LibsqlClient } from '../client/client.ts'
import { missingCommitError } from '../client/errors.ts'
import { guestWrites } from '../client/portable-writes.ts'
import type { IntMode } from '../client/client-interface.ts'
import type { ClientSettings, OptionTexts, Settings } from './config.ts'
import { claimDirectory, releaseDirectory, type Attachment, type Claimant } from './directory-claims.ts'
import { Gate } from './gate.ts'
import { IndexCheck } from './index-check.ts'
import { clientMember } from './client-member.ts'
import { sqlMetrics } from './metrics.ts'
import { PendingCalls } from './pending-calls.ts'
import { runSetup } from './setup.ts'
import type { SqlSource } from '../sql/source.ts'
import { startDatabase } from './start-database.ts'
import { Upkeep } from './upkeep.ts'
import { UrlService } from './url-service.ts'
import { runScriptIn } from '../sql/operator-script.ts'

/** How often the calls that wait for the start or for a setup are checked for their timeout, in milliseconds. */
const checkPeriod = 100
const maintenancePeriod = 250
/** How long a call is held back for a later client's setup that has not begun yet. */
const holdPeriod = 500

interface Running {
  readonly replicated: Replicated<SqlState, never, unknown>
  readonly transactions: Transactions<SqlState, SqlChange>
  readonly indexCheck: IndexCheck
}

type Setup = NonNullable<ClientSettings['setup']>

/** Returns the client through which the code of a `setup` makes its calls. */
type SetupClients = (intMode: IntMode) => LibsqlClient

/** One run of a member: its start, the setups of its clients, and its stop. `reconnect` may create a new one. */
export class Incarnation implements Claimant {
  readonly optionTexts: OptionTexts
  /** Resolves once the member has stopped and released its directory, for whatever reason. It never rejects. */
  readonly stopped: Promise<void>
  isStopping = false
  private readonly settings: Settings
  private readonly log: Logger
  /** One for each client that is open. */
  private readonly gates = new Set<Gate>()
  /** Reports the gates of the clients that the program has dropped without closing them. */
  private readonly unusedGates = new FinalizationRegistry<Gate>((gate) => this.forgetGate(gate))
  /** Whether one such gate stays in `gates`. */
  private keepsUnusedGate = false
  /** Undefined without the option `http`. Its gate is no client's, and so does not keep the member running. */
  private readonly url: UrlService | undefined
  /** For all the code that `setup` calls, this holds clients that bypass the gates, and replace the usual ones. */
  private readonly setupClients = new AsyncLocalStorage<SetupClients>()
  /** Clients with the same options have the same function, which runs only once. */
  private readonly begunSetups = new WeakSet<object>()
  private readonly pendingCalls = new PendingCalls()
  private readonly stopRequest = withResolvers<void>()
  /** Ends the waits of a member that has not started yet. */
  private readonly startCanceler = new AbortController()
  private readonly starting: Promise<Running>
  /** Resolves once the newest client's gate is open or shut. It is undefined if the start has failed. */
  private newestOpening: Promise<Running | undefined>
  /** Like `stopped`, but rejects if the member could not be closed. */
  private readonly closed: Promise<void>

  /** `attach` must follow at once. */
  constructor(settings: Settings) {
    this.settings = settings
    this.optionTexts = settings.optionTexts
    this.log = guardedLogger(settings.member.log)
    this.url = settings.http && new UrlService(settings.http, this.log)

    this.starting = this.pendingCalls.track(this.start())
    this.closed = this.runUntilStopped(this.starting)
    this.newestOpening = this.starting.catch((error: unknown) => this.reportFailedStart(error))

    // The program need not await `close`, so its failure is handled here too.
    this.stopped = this.closed.catch((error: unknown) => this.log.error('cannot close the member', { error }))
  }

  /** Adds a client. Its calls wait for the start, for the setups of earlier clients, and for its own. */
  attach(settings: ClientSettings): Attachment {
    const { pendingCalls, setupClients } = this
    const { intMode } = settings
    const gate = new Gate()
    this.gates.add(gate)

    const opening = this.newestOpening.then(async (running) => {
      if (running !== undefined) await this.openGate(gate, running, settings)
      return running
    })
    this.newestOpening = pendingCalls.track(opening)

    const member = this.starting.then((running) => {
      const ownMetrics = (): string => this.sqlMetrics(running) + (this.url?.metrics() ?? '')
      return clientMember({ replicated: running.replicated, pendingCalls, servesCalls: () => gate.isOpen, ownMetrics })
    })
    // The program need not await `member`, and `reportFailedStart` logs the error.
    member.catch(() => undefined)

    const source = pendingCalls.trackSource(gate)
    this.unusedGates.register(source, gate, gate)

    const client: LibsqlClient = new LibsqlClient(source, { intMode, close: () => this.detach(gate, client) })
    return {
      client,
      member,
      get callersClient() {
        return setupClients.getStore()?.(intMode) ?? client
      },
      get hasEnded() {
        return gate.isShut
      },
    }
  }

  private sqlMetrics({ transactions }: Running): string {
    const { paths, threadQueue } = this.settings
    return exposition(sqlMetrics, { paths, threadQueue, lockQueue: transactions.lockQueue })
  }

  private async detach(gate: Gate, client: LibsqlClient): Promise<void> {
    this.dropClient(gate, new Rejected('the client was closed', { code: 'stopping' }))
    if (this.isStopping) return this.closed

    // Its writes get as long as if the member stopped.
    startTimeout(() => client.abandon(), drainMs).unref()
  }

  /** Fails one client's calls with `error`. The member stops with its last client. */
  private dropClient(gate: Gate, error: unknown): void {
    gate.shut(error)
    this.gates.delete(gate)
    this.unusedGates.unregister(gate)
    if (this.gates.size === 0) this.stop(error)
  }

  /** A dropped client keeps the member running, because a program may start one only to serve its peers. One is enough. */
  private forgetGate(gate: Gate): void {
    // Any other gate may have calls that wait, or a setup that is yet to fail.
    if (!gate.isOpen) return

    if (this.keepsUnusedGate) this.gates.delete(gate)
    this.keepsUnusedGate = true
  }

  /** Fails the calls that have not reached the member with `error`, and begins to close the member. */
  private stop(error: unknown): void {
    this.isStopping = true
    for (const gate of this.gates) gate.shut(error)

    // The URL's transactions may still end, but nothing must get past a setup that has not finished.
    if (this.url?.gate.isOpen === false) this.url.shut()

    this.startCanceler.abort(error)
    this.stopRequest.resolve()
  }

  private async start(): Promise<Running> {
    const { member, transactionTimeLimits: timeLimits, reads } = this.settings
    await claimDirectory(member.data, this).catch(throwWithCode)

    const replicated = await this.launch().catch(throwWithCode)
    const options = { timeLimits, reads, guestWrites }
    const transactions = new Transactions<SqlState, SqlChange>(replicated, options)
    const indexCheck = new IndexCheck({
      replica: replicaOf(replicated),
      transactions,
      data: member.data,
      log: this.log,
    })
    const running = { replicated, transactions, indexCheck }
    scriptWriters.set(replicaOf(replicated), async (request, signal) =>
      transactions.writeForOperator((change) => runScriptIn(change, request), signal),
    )

    const statements = new ClusterStatements(replicaOf(replicated), transactions)
    statementMonitors.set(replicaOf(replicated), statements)

    if (!this.isStopping) await this.unlessStopped(indexCheck.finishIfAlone())

    this.url?.started(replicated, statements, () => this.sqlMetrics(running))
    return running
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
      const { signal } = this.startCanceler
      const tunnelUser = await this.url?.listen({ log: this.log, signal, onWait })
      return await startDatabase(this.settings, this.log, { signal, onWait, tunnelUser })
    } finally {
      clearInterval(check)
    }
  }

  private reportFailedStart(error: unknown): undefined {
    const wasClosed = error instanceof Rejected && error.detail.code === 'stopping'
    if (!wasClosed) this.log.error(`cannot start: ${messageOf(error)}`, { error })
  }

  private async runUntilStopped(starting: Promise<Running>): Promise<void> {
    try {
      const running = await starting.catch((error: unknown) => this.stop(error))
      if (running === undefined) return await this.url?.stop()

      void running.replicated.closed.then((halt) => halt && this.halted(halt))
      const maintenance = this.startMaintenance(running)

      await this.stopRequest.promise
      clearInterval(maintenance)
      await this.pendingCalls.track(this.closeMember(running))
    } finally {
      this.pendingCalls.close()
      releaseDirectory(this)
    }
  }

  private halted(halt: Halt): void {
    this.url?.shut()
    this.stop(haltError(halt))
  }

  private async closeMember({ replicated, transactions }: Running): Promise<void> {
    if (this.url !== undefined) await this.url.stop()
    await transactions.drain()
    await replicated.close()
  }

  /** Starts what the member does by itself whenever it is ready, and has finished `setup`. */
  private startMaintenance({ replicated, transactions, indexCheck }: Running): ReturnType<typeof startInterval> {
    const { log } = this
    const upkeep = new Upkeep({ replica: replicaOf(replicated), source: transactions, log })

    const timer = startInterval(() => {
      const servesCalls = [...this.gates].some((gate) => gate.isOpen)
      if (!servesCalls || !replicated.ready) return

      void upkeep.review()
      void indexCheck.review()
    }, maintenancePeriod)
    return timer.unref()
  }

  /** Runs a client's `setup`, if it has one, and then lets its calls through. It never rejects. */
  private async openGate(gate: Gate, running: Running, settings: ClientSettings): Promise<void> {
    const { setup, setupTimeLimit: timeLimit, intMode } = settings
    const { transactions } = running
    if (gate.isShut) return
    if (setup === undefined || this.begunSetups.has(setup)) return this.open([gate], running)

    this.begunSetups.add(setup)
    const openGates = [...this.gates].filter(({ isOpen }) => isOpen)
    const heldGates = this.allGates.filter(({ isOpen }) => isOpen)
    const draining = holdCalls(heldGates, () => this.open(openGates, running))
    const quorumCheck = startInterval(() => this.checkQuorum(running), checkPeriod)

    try {
      const finished = runSetup({ transactions, timeLimit, log: this.log }, async (source) => {
        clearInterval(draining)
        await this.callSetup(setup, source, intMode)
      })

      // A setup that never ends must not outlast the member.
      await this.unlessStopped(finished)
      this.open([...openGates, gate], running)
    } catch (cause) {
      const error = setupError(cause)
      if (!this.isStopping) this.log.error(error.message, { error: cause })

      // Clients that were already in use go on, as they would if another member's setup had failed.
      this.open(openGates, running)
      const hasOtherUsers = openGates.some(({ isOpen }) => isOpen)
      if (hasOtherUsers) this.dropClient(gate, error)
      else this.stop(error)
    } finally {
      clearInterval(draining)
      clearInterval(quorumCheck)
      // On some runtimes, a storage slows down every promise in the process until it is disabled.
      this.setupClients.disable()
    }
  }

  /** A race with the promise of `stopRequest` would stay in memory until the member stops. */
  private async unlessStopped(work: Promise<unknown>): Promise<void> {
    const { signal } = this.startCanceler
    const stopped = withResolvers<void>()
    const onStop = (): void => stopped.resolve()

    signal.addEventListener('abort', onStop)
    try {
      await Promise.race([work, stopped.promise])
    } finally {
      signal.removeEventListener('abort', onStop)
    }
  }

  /** Opens these clients' gates. The URL is served whenever a client is. */
  private open(gates: readonly Gate[], { transactions }: Running): void {
    for (const gate of gates) gate.open(transactions)
    if (gates.some(({ isOpen }) => isOpen)) this.url?.gate.open(transactions.remote)
  }

  private get allGates(): Gate[] {
    return this.url === undefined ? [...this.gates] : [...this.gates, this.url.gate]
  }

  private async callSetup(setup: Setup, exclusiveSource: SqlSource, ownIntMode: IntMode): Promise<void> {
    if (this.isStopping) return
    const source = this.pendingCalls.trackSource(exclusiveSource)

    // A migrator may close its argument when it is done. That must affect neither the member nor the outer clients.
    const newClient = (intMode: IntMode): LibsqlClient => new LibsqlClient(source, { intMode, close: async () => {} })
    const argument = newClient(ownIntMode)

    const substitutes = new Map<IntMode, LibsqlClient>()
    const substituteFor: SetupClients = (intMode) => {
      const substitute = substitutes.get(intMode) ?? newClient(intMode)
      substitutes.set(intMode, substitute)
      return substitute
    }

    try {
      await this.setupClients.run(substituteFor, setup, argument)
      if (argument.hasUnfinishedBegin) throw missingCommitError()
    } finally {
      for (const client of [argument, ...substitutes.values()]) client.releaseConnection()
    }
  }

  private checkQuorum({ replicated }: Running): void {
    if (replicated.ready) return this.allGates.forEach((gate) => gate.quorumSeen())

    const { problem = 'it is not ready' } = replicaOf(replicated).events
    this.countWait(`this member had run \`setup\`: ${problem}`)
  }

  /** The time is counted in checks, so that a migration that blocks the event loop makes no call time out. */
  private countWait(awaited: string): void {
    const { timeout = defaultTimeout() } = this.settings.member
    const createError = (): Rejected => new Rejected(`the call timed out before ${awaited}`, { code: 'no-leader' })
    for (const gate of this.allGates) gate.quorumMissed(checkPeriod, timeout, createError)
  }
}

/**
 * Holds back the calls of earlier clients, so that a setup can have the member for itself. An open transaction must end
 * first, and may be waiting for such a call. So the returned interval lets them through now and then.
 */
function holdCalls(gates: readonly Gate[], open: () => void): ReturnType<typeof startInterval> {
  const hold = (): void => gates.forEach((gate) => gate.hold())
  hold()

  return startInterval(() => {
    open()
    hold()
  }, holdPeriod)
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
