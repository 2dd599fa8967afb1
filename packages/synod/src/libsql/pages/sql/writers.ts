import { andThen, type Eventual } from '../../../platform/eventual.ts'
import type { SqlContext } from '../../sql/contract.ts'
import type { SqlSession } from '../../sql/session.ts'
import type { WriteTicket } from '../frames/frame-writer.ts'
import type { Frames } from '../frames/frames.ts'
import type { SqlThread } from '../threads/sql-thread.ts'
import type { Threads } from '../threads/threads.ts'
import type { Connector } from './database.ts'
import { loseTemporaryObjects } from './temporary-objects.ts'
import { Writer } from './writer.ts'

/** Clients with temporary objects get a thread each, so that they do not wait for one another. Further ones share these. */
const threadsMax = 4

/** A thread with connections that can write. */
export class Place {
  /** Undefined for the member's own thread. */
  readonly thread: SqlThread | undefined
  readonly connector: Connector
  /** All sessions that have no connection of their own take turns on this one. */
  common: Writer | undefined
  /** The connections of the sessions that have temporary objects here. */
  readonly own: Map<SqlSession, Writer> = new Map()
  /** Those who wait for the thread. Undefined while nobody has it. */
  private waiting: Map<object, (place: Place | undefined) => void> | undefined

  constructor(connector: Connector, thread?: SqlThread) {
    this.connector = connector
    this.thread = thread
  }

  get isTaken(): boolean {
    return this.waiting !== undefined
  }

  /**
   * Waits until no other transaction or query uses the thread. On the member's own, no statement outlasts its call.
   * Returns undefined if `withdraw` is called for this taker meanwhile. Otherwise `giveBack` must follow.
   */
  take(taker: object): Eventual<Place | undefined> {
    const { waiting } = this
    if (waiting !== undefined) return new Promise((resolve) => waiting.set(taker, resolve))

    if (this.thread !== undefined) this.waiting = new Map()
    return this
  }

  withdraw(taker: object): void {
    this.answer(taker, undefined)
  }

  giveBack(): void {
    const [next] = this.waiting?.keys() ?? []
    if (next === undefined) this.waiting = undefined
    else this.answer(next, this)
  }

  private answer(taker: object, place: Place | undefined): void {
    this.waiting?.get(taker)?.(place)
    this.waiting?.delete(taker)
  }

  /** Returns the connection that has the session's temporary objects. */
  writerOf(session: SqlSession): Writer | undefined {
    const { common } = this
    const isMakingFirst = common?.hasTemporaryData === true && common.session === session
    const writer = isMakingFirst ? common : this.own.get(session)

    return writer?.db.isOpen === true ? writer : undefined
  }
}

/**
 * The connections that can write. Temporary objects belong to one connection, so a session keeps the one on which it has
 * made any, and uses only that one while it has them.
 */
export class Writers {
  private readonly frames: Frames
  private readonly threads: Threads
  private readonly local: Place
  private remote: Place[] = []
  private starting: Promise<Place> | undefined

  constructor(frames: Frames, engine: Connector, threads: Threads) {
    this.frames = frames
    this.threads = threads
    this.local = new Place(engine)
  }

  get canUseThread(): boolean {
    return this.threads.canStart || this.remote.some(({ thread }) => thread?.isAlive === true)
  }

  /** Returns where the session has its temporary objects. If their connection is gone, it notes that they are lost. */
  placeOf(session: SqlSession): Place | undefined {
    if (session.temporaryObjects.length === 0) return undefined

    const place = [this.local, ...this.remote].find((candidate) => candidate.writerOf(session) !== undefined)
    if (place === undefined) loseTemporaryObjects(session, session.temporaryObjects)
    return place
  }

  /** Returns the place for the session's next transaction, once that is free. See `Place.take`. */
  take(taker: object, session: SqlSession, mayBeSlow: boolean): Eventual<Place | undefined> {
    const chosen = this.placeOf(session) ?? (mayBeSlow ? this.placeOnThread() : this.local)
    const taken = andThen(chosen, (place) => place.take(taker))

    return andThen(taken, (place) => {
      if (place?.thread?.isAlive !== false) return place

      // The thread has ended with the statement for which this one has waited.
      place.giveBack()
      return this.take(taker, session, mayBeSlow)
    })
  }

  withdraw(taker: object): void {
    for (const place of this.remote) place.withdraw(taker)
  }

  private placeOnThread(): Eventual<Place> {
    this.remote = this.remote.filter(({ thread }) => thread?.isAlive === true)
    const [emptiest] = this.remote.toSorted((a, b) => a.own.size - b.own.size)

    const mayStart = this.threads.canStart && this.remote.length < threadsMax
    if (emptiest?.own.size === 0 || !mayStart) return emptiest ?? this.local

    this.starting ??= this.startThread()
    return this.starting
  }

  private async startThread(): Promise<Place> {
    const thread = await this.threads.start()
    this.starting = undefined
    if (thread === undefined) return this.placeOnThread()

    const place = new Place(thread, thread)
    this.remote.push(place)
    return place
  }

  /** Returns a connection that writes with this ticket, and has the whole schema and the session's state. */
  writerAt(place: Place, { session, hasForeignKeys }: SqlContext, ticket: WriteTicket, schemaId: number): Writer {
    let writer = place.writerOf(session) ?? place.common

    if (writer?.canServe(session.state.settings) !== true) {
      writer?.close()
      if (writer !== place.common) place.common?.close()

      writer = new Writer(place.connector.connect(ticket.reading), session)
      place.common = writer
    }

    try {
      writer.session = session
      writer.db.beginWriting(ticket, (frame) => this.frames.segmentFor(frame))
      writer.useForeignKeys(hasForeignKeys)

      // A setting such as `max_page_count` would fail without the schema.
      writer.useSchema(schemaId)
      writer.useSessionState()
      return writer
    } catch (error) {
      // Nobody knows which of the settings the connection has now.
      writer.close()
      throw error
    }
  }

  /** Called when a transaction has ended. A connection with temporary data stays with its session. */
  giveBack(place: Place, writer: Writer | undefined): void {
    if (writer?.hasTemporaryData === true) {
      if (place.common === writer) place.common = undefined

      const isNeeded = writer.session.temporaryObjects.length > 0 || writer.hasTemporaryHeader
      if (isNeeded) place.own.set(writer.session, writer)
      else writer.close()
    }

    for (const [session, own] of place.own) if (!own.db.isOpen) place.own.delete(session)
    place.giveBack()
  }

  /** Closes the connections of the sessions that are closed, and ends the threads that are not needed. */
  closeUnused(isInUse: (writer: Writer) => boolean): void {
    for (const { own, isTaken } of [this.local, ...this.remote]) {
      for (const [session, writer] of own) {
        if (isTaken || !session.isClosed || isInUse(writer)) continue

        own.delete(session)
        writer.close()
      }
    }

    const unused = this.remote.filter(
      ({ own, isTaken, thread }) => own.size === 0 && !isTaken && thread?.isAlive === true,
    )
    for (const [at, { thread }] of unused.entries()) if (at > 0 || thread?.isBloated === true) thread?.stop()
  }
}
