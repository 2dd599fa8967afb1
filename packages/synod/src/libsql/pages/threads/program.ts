/**
 * The code of a thread that runs SQL, and the messages that it exchanges with the member.
 *
 * The code is a string so that it needs no file of its own, which a bundler might leave out. It therefore decides
 * nothing: the rules for statements stay in the member's modules.
 *
 * @module
 */
import type { MessagePort } from 'node:worker_threads'
import type { SqlValue } from '../../../sqlite/database.ts'
import { openWithExtensionsCode, type Extensions } from '../../../sqlite/extensions.ts'
import { bytesPerValue, type ResultSize } from '../../sql/result-size.ts'
import type { Authorizer, NativeArguments } from '../sql/database.ts'
import { finalizeCode } from '../sql/finalize.ts'

/** The places of the two counters of messages, in shared memory. Each side sleeps until the other raises its counter. */
export const counters = { toThread: 0, toMember: 1 } as const

export interface ThreadData {
  readonly port: MessagePort
  readonly signals: Int32Array
  /** The actions for which the thread asks the member's authorizer. It allows all others, and reports them afterward. */
  readonly refusableActions: readonly number[]
}

export type Request = { readonly connection: number } & (
  | { readonly type: 'open'; readonly path: string; readonly options: object; readonly extensions: Extensions }
  | { readonly type: 'exec'; readonly sql: string }
  /** The script runs first. */
  | { readonly type: 'rows'; readonly script?: string; readonly sql: string }
  /** The thread keeps the statement under this number until it gets `finalize`, to which it sends no response. */
  | { readonly type: 'prepare'; readonly statement: number; readonly sql: string }
  | { readonly type: 'finalize'; readonly statement: number; readonly isSilent: true }
  | ({ readonly type: 'run' } & Execution)
  /** The response has the last `Slice`, or no value if the member has refused the rows. */
  | ({ readonly type: 'all'; readonly isLimited: boolean } & Execution)
  /** With `isSilent`, the thread sends no response. */
  | { readonly type: 'close'; readonly isSilent: boolean }
  | { readonly type: 'stop' }
)

export interface Execution {
  readonly statement: number
  readonly parameters: NativeArguments
  readonly valueBytesMax: number
}

/** Consecutive rows of a result. */
export interface Slice {
  readonly rows: SqlValue[][]
  /** The size of the result up to their end. */
  readonly size: ResultSize
}

/** The thread waits until the member has answered with a number. */
export interface Question {
  readonly question: Parameters<Authorizer>
  /** The actions that the thread has allowed by itself since its last question. */
  readonly actions: readonly Parameters<Authorizer>[]
}

/** What the thread may send before its response. It offers each slice but the last, and sends it if the answer is 1. */
export type Interim = Question | { readonly offeredSize: ResultSize } | { readonly rows: SqlValue[][] }

export interface Response {
  readonly value?: unknown
  readonly error?: { readonly message: string; readonly code: unknown; readonly errcode: unknown }
  readonly isTransaction: boolean
  readonly actions: Question['actions']
}

/** Receiving a message blocks the member, so one has about this many bytes of rows at most. */
const sliceBytes = 2 ** 18
const smallBlobBytes = 1024
/** For the same reason, the thread asks about any action once it has this many to report. */
const actionsMax = 1000

export const program: string = `
  const { workerData, parentPort, receiveMessageOnPort } = process.getBuiltinModule('node:worker_threads')
  const { DatabaseSync } = process.getBuiltinModule('node:sqlite')
  const { port, signals, refusableActions } = workerData

  const connections = new Map()
  let actions = []
  let isUsersSql = false
  ${openWithExtensionsCode}
  ${finalizeCode}

  function receive() {
    for (;;) {
      const seen = Atomics.load(signals, ${counters.toThread})
      const received = receiveMessageOnPort(port)
      if (received !== undefined) return received.message
      Atomics.wait(signals, ${counters.toThread}, seen)
    }
  }

  function send(message, transferred) {
    port.postMessage(message, transferred)
    Atomics.add(signals, ${counters.toMember}, 1)
    Atomics.notify(signals, ${counters.toMember})
  }

  // Requests to close may arrive while a statement waits for an answer.
  const postponed = []
  function ask(question) {
    send(question)
    for (;;) {
      const message = receive()
      if (typeof message === 'number') return message
      postponed.push(message)
    }
  }

  function authorize(...action) {
    if (!isUsersSql) return 0
    if (!refusableActions.includes(action[0]) && actions.length < ${actionsMax}) {
      actions.push(action)
      return 0
    }
    return ask({ question: action, actions: actions.splice(0) })
  }

  function prepare(db, sql) {
    const statement = db.prepare(sql)
    statement.setReadBigInts(true)
    statement.setReturnArrays(true)
    statement.setAllowBareNamedParameters(false)
    return statement
  }

  function statementToRun(connection, { statement, valueBytesMax }) {
    if (connection.db.limits !== undefined) connection.db.limits.length = valueBytesMax
    return connection.statements.get(statement)
  }

  // A buffer for each small blob would take ten times its size in the member, and the allocator would keep that.
  function withBlobsPacked(rows) {
    const isSmallBlob = (value) => value?.byteLength <= ${smallBlobBytes}
    const blobs = rows.flatMap((row) => row.filter(isSmallBlob))
    const packed = new Uint8Array(blobs.reduce((sum, { length }) => sum + length, 0))

    let end = 0
    const pack = (blob) => {
      packed.set(blob, end)
      return packed.subarray(end, (end += blob.length))
    }
    return rows.map((row) => row.map((value) => (isSmallBlob(value) ? pack(value) : value)))
  }

  function sendInSlices(source, mayShareBuffers) {
    let rows = []
    const size = { bytes: 0, blobs: 0 }
    let sentBytes = 0

    for (const row of source) {
      rows.push(row)
      for (const value of row) {
        size.bytes += ${bytesPerValue} + (value?.length ?? 0)
        if (ArrayBuffer.isView(value)) size.blobs++
      }
      if (size.bytes - sentBytes < ${sliceBytes}) continue

      // A large blob would stay in this thread's memory until its next garbage collection, unless it is moved or emptied.
      const largeBlobs = row.filter((value) => value?.byteLength > ${sliceBytes}).map(({ buffer }) => buffer)
      if (ask({ offeredSize: size }) !== 1) return largeBlobs.forEach((buffer) => buffer.transfer(0))

      send({ rows: mayShareBuffers && size.blobs > 0 ? withBlobsPacked(rows) : rows }, largeBlobs)
      rows = []
      sentBytes = size.bytes
    }
    return { rows, size }
  }

  const handlers = {
    open(_, { connection, path, options, extensions }) {
      const db = openWithExtensions(path, options, extensions)
      db.setAuthorizer(authorize)
      connections.set(connection, { db, statements: new Map(), ownStatements: new Map() })
    },
    exec: ({ db }, { sql }) => db.exec(sql),
    rows({ db, ownStatements }, { script, sql }) {
      if (script !== undefined) db.exec(script)
      if (!ownStatements.has(sql)) ownStatements.set(sql, prepare(db, sql))
      return ownStatements.get(sql).all()
    },
    prepare({ db, statements }, { statement, sql }) {
      const prepared = prepare(db, sql)
      statements.set(statement, prepared)
      return { length: prepared.sourceSQL.length, columns: prepared.columns() }
    },
    finalize({ statements }, { statement }) {
      finalize(statements.get(statement))
      statements.delete(statement)
    },
    run: (connection, request) => statementToRun(connection, request).run(...request.parameters),
    all(connection, request) {
      const statement = statementToRun(connection, request)

      // Without a limit, a result that has no end must fill this thread's heap, and not the member's.
      if (!request.isLimited) return sendInSlices(statement.all(...request.parameters), false)

      const source = statement.iterate(...request.parameters)
      try {
        return sendInSlices(source, true)
      } finally {
        // This resets a statement that has failed. See result-size.ts.
        source.return()
      }
    },
    close({ db }, { connection }) {
      connections.delete(connection)
      db.close()
    },
  }

  parentPort.postMessage('ready')
  for (let request = receive(); request.type !== 'stop'; request = postponed.shift() ?? receive()) {
    const connection = connections.get(request.connection)
    const response = { actions: (actions = []) }
    isUsersSql = ['prepare', 'all', 'run'].includes(request.type)

    try {
      response.value = handlers[request.type](connection, request)
    } catch ({ message, code, errcode }) {
      response.error = { message, code, errcode }
    }

    response.isTransaction = connection?.db.isOpen === true && connection.db.isTransaction
    if (request.isSilent !== true) send(response)

    // SQLite would keep a copy of the parameters for as long as the statement is cached. See database.ts.
    if (request.parameters?.length > 0) connection?.statements.get(request.statement)?.iterate().return()
  }`
