import { MessageChannel, receiveMessageOnPort, Worker, type MessagePort } from 'node:worker_threads'
import { assert, messageOf } from '../../../core/index.ts'
import { StorageFailure } from '../../../machine/index.ts'
import type { Extensions } from '../../../sqlite/extensions.ts'
import type { Database } from '../sql/database.ts'
import { refusableActions } from '../sql/rules.ts'
import { counters, program, type Interim, type Request, type Response, type ThreadData } from './program.ts'
import { RemoteDatabase, type RowReceiver } from './remote-database.ts'

/** A thread with connections to SQLite. It runs one statement at a time. A simulation has its own kind. */
export interface SqlThread {
  /** False once it has ended, or was told to. */
  readonly isAlive: boolean
  /** The statement that is running, if any. */
  readonly statement: { readonly sql: string; readonly since: number } | undefined
  /** `options` are those of `DatabaseSync`. */
  connect(path: string, options: object, extensions: Extensions): Database
  /** Ends the thread once its statement has ended. Its connections must be closed. */
  stop(): void
}

/** Rejects if the thread cannot start. */
export type StartThread = () => Promise<SqlThread>

/** The request to which the thread has yet to respond. */
interface Exchange {
  readonly database: RemoteDatabase
  readonly receiver: RowReceiver | undefined
  readonly resolve: (response: Response) => void
}

/** A request that is not a user's statement takes microseconds, unless the thread has died. */
const responseWaitMs = 60_000
/** SQLITE_NOMEM */
const outOfMemoryCode = 7

/** A thread runs the modules that `NODE_OPTIONS` preloads. One may fail the second time, as if it opens a port. */
export async function startWorkerThread(): Promise<WorkerThread> {
  try {
    return await startWith(process.env)
  } catch (error) {
    const { NODE_OPTIONS: options, ...otherVariables } = process.env
    if (options === undefined) throw error
    return startWith(otherVariables)
  }
}

async function startWith(env: NodeJS.ProcessEnv): Promise<WorkerThread> {
  const { port1, port2 } = new MessageChannel()
  const signals = new Int32Array(new SharedArrayBuffer(8))
  const workerData: ThreadData = { port: port2, signals, refusableActions: refusableActions() }

  const url = new URL(`data:text/javascript,${encodeURIComponent(program)}`)
  const worker = new Worker(url, { workerData, transferList: [port2], env, execArgv: ['--no-warnings'], name: 'synod' })

  await new Promise((resolve, reject) => {
    worker.once('message', resolve)
    worker.once('error', reject)
    worker.once('exit', (code) => reject(new Error(`it has exited with the code ${code}`)))
  })
  return new WorkerThread(worker, port1, signals)
}

/** It keeps the process alive only while a statement runs. */
export class WorkerThread implements SqlThread {
  isAlive = true
  statement: SqlThread['statement']
  private readonly worker: Worker
  private readonly port: MessagePort
  private readonly signals: Int32Array
  private exchange: Exchange | undefined
  private lastConnection = 0

  constructor(worker: Worker, port: MessagePort, signals: Int32Array) {
    this.worker = worker
    this.port = port
    this.signals = signals

    port.on('message', (message: Interim | Response) => this.received(message))
    worker.on('error', (error) => this.ended(messageOf(error)))
    worker.on('exit', () => this.ended('it has exited'))
    port.unref()
    worker.unref()
  }

  connect(path: string, options: object, extensions: Extensions): Database {
    const connection = ++this.lastConnection
    const database = new RemoteDatabase(this, connection)

    database.call({ type: 'open', connection, path, options, extensions })
    return database
  }

  /** Blocks until the thread has responded. */
  call(database: RemoteDatabase, request: Request, receiver?: RowReceiver): Response {
    assert(this.isAlive && this.exchange === undefined, 'the thread is idle')
    this.send(request)

    for (;;) {
      const message = this.receiveNow()
      if (isResponse(message)) return message
      this.handle(message, database, receiver)
    }
  }

  private receiveNow(): Interim | Response {
    for (;;) {
      const seen = Atomics.load(this.signals, counters.toMember)
      const received = receiveMessageOnPort(this.port)
      if (received !== undefined) return received.message as Interim | Response

      if (Atomics.wait(this.signals, counters.toMember, seen, responseWaitMs) === 'timed-out')
        throw new StorageFailure('a thread that runs SQL does not respond: restart this member')
    }
  }

  /** Sends a request that may take long, on behalf of the statement `sql`. */
  start(database: RemoteDatabase, request: Request, sql: string, receiver?: RowReceiver): Promise<Response> {
    assert(this.isAlive && this.exchange === undefined, 'the thread is idle')
    this.statement = { sql, since: performance.now() }
    this.worker.ref()
    this.send(request)

    return new Promise((resolve) => {
      this.exchange = { database, receiver, resolve }
    })
  }

  send(message: Request | number): void {
    this.port.postMessage(message, [])
    Atomics.add(this.signals, counters.toThread, 1)
    Atomics.notify(this.signals, counters.toThread)
  }

  private received(message: Interim | Response): void {
    const { exchange } = this
    if (exchange === undefined) return

    if (isResponse(message)) this.respond(message)
    else this.handle(message, exchange.database, exchange.receiver)
  }

  private handle(message: Interim, database: RemoteDatabase, receiver: RowReceiver | undefined): void {
    if ('question' in message) this.send(database.answer(message))
    else if ('offeredSize' in message) this.send(Number(receiver?.accepts(message.offeredSize)))
    else receiver?.add(message.rows)
  }

  private respond(response: Response): void {
    const { exchange } = this
    this.exchange = undefined
    this.statement = undefined
    this.worker.unref()
    exchange?.resolve(response)
  }

  /** Only a result that exceeds the thread's heap should make it end by itself. */
  private ended(reason: string): void {
    this.isAlive = false

    const message = `the statement's thread has ended, because ${reason}: select fewer rows at a time`
    this.respond({ error: { message, code: undefined, errcode: outOfMemoryCode }, isTransaction: false, actions: [] })
  }

  stop(): void {
    if (this.isAlive) this.send({ type: 'stop', connection: 0 })
    this.isAlive = false
  }
}

function isResponse(message: Interim | Response): message is Response {
  return 'isTransaction' in message
}
