import { finish, type Steps } from '../../core/index.ts'
import { errors } from '../errors.ts'
import type { StoreError } from '../errors.ts'
import type { Place } from '../key.ts'
import { interval } from '../mvcc/key-text.ts'
import type { Interval } from '../mvcc/key-text.ts'
import type { RevisionLog } from '../mvcc/revisions.ts'
import { countKeys, RangeScan, type Ranged } from './range-scan.ts'
import { needsSorting, Selection } from './range-selection.ts'
import type { KeyValue, RangeRequest, RangeResult } from '../../wire/requests.ts'
import { costs, Pace } from './pace.ts'

// Evaluates range requests: reads of one key or of an interval, with etcd's limits, filters and sort orders.
// `evaluateRange` returns the whole result at once. `UnreadRange` produces it in steps, so that a large read does not
// block the event loop. `Steps` is a generator that yields between such steps, and `finish` runs one to its end. A
// `Pace` counts the work, and says when to yield.
//
// A _pair_ is a key with its value. A _place_ is the position of a change (a put or a deletion) in the revision log.
// `Ranged` is the part of the store that a range request uses.

/** The state that a read sees, however long it takes. */
export interface Moment {
  /** The newest revision, or that of the transaction in progress. */
  readonly revision: number
  /** The revision of the last compaction. Earlier revisions cannot be read. */
  readonly compacted: number
  /** The first change that the read does not see. */
  readonly end: Place
}

/**
 * The pairs of a result that has not been read yet, and that is read in steps. If the reading pauses, the caller must
 * keep the revision log from freeing old changes until it has finished.
 */
export interface UnreadPairs {
  /** How many pairs the result is known to have so far. */
  readonly found: number
  /** Appends the pairs to `kvs`, which the caller may empty between steps. */
  read(kvs: KeyValue[], pace: Pace): Steps<Pick<RangeResult, 'count' | 'more'> | StoreError>
}

/** Checks that revision `asked` is readable when the newest is `current`. Zero or less means the newest revision. */
export function checkRevision(asked: number, current: number, compacted: number): StoreError | undefined {
  if (asked > current) return errors.futureRevision
  return asked > 0 && asked < compacted ? errors.compacted : undefined
}

/** Evaluates a range request at once. Returns an error if the result would have more than `pairsMax` pairs. */
export function evaluateRange(
  store: Ranged,
  request: RangeRequest,
  moment: Moment,
  pairsMax: number,
): RangeResult | StoreError {
  const error = checkRevision(request.revision, moment.revision, moment.compacted)
  if (error !== undefined) return error
  if (request.rangeEnd.length === 0) return readSingleKey(store, request, moment)

  const kvs: KeyValue[] = []
  const totals = finish(new UnreadRange(store, request, moment, pairsMax).read(kvs, new Pace()))
  // Only an error has a `type`.
  if ('type' in totals) return totals
  return { type: 'range', revision: moment.revision, kvs, ...totals }
}

/**
 * A range request whose revision has been checked, and whose pairs are still to be read. Only the constructor reads the
 * request's key bytes, so they may be overwritten afterward.
 */
export class UnreadRange implements UnreadPairs {
  private readonly store: Ranged
  private readonly request: RangeRequest
  private readonly keys: Interval
  /** The first change that the request must not see. */
  private readonly end: Place
  /** The client's limit, at which the result is cut off. */
  private readonly limit: number
  /** The server's limit. A result with more pairs than this is an error. */
  private readonly pairsMax: number
  /** How many keys the scan has visited. */
  private visitedCount = 0
  /** How many of them match, which means that they pass the request's filters on revisions. */
  private matchCount = 0

  constructor(store: Ranged, request: RangeRequest, moment: Moment, pairsMax: number) {
    this.store = store
    this.request = request
    this.keys = interval(request.key, request.rangeEnd)
    this.end = endFor(store, request, moment)
    this.limit = request.limit > 0 ? request.limit : Infinity
    this.pairsMax = pairsMax
  }

  get found(): number {
    return Math.min(this.matchCount, this.limit)
  }

  *read(kvs: KeyValue[], pace: Pace): ReturnType<UnreadPairs['read']> {
    const { store, request, keys, end } = this
    if (request.countOnly) return { more: false, count: yield* countKeys(store, keys, end, pace) }

    const addPair = (place: Place): void => {
      const kv = store.log.pageOf(place).keyValue(place, !request.keysOnly)
      kvs.push(kv)
      pace.spend(costs.pair + kv.key.length * costs.byteCopied)
    }

    // In key order, the scan adds each pair as it finds it. For any other order, it offers the keys to a `Selection`,
    // which sorts them, and the pairs are added afterward.
    const selection = needsSorting(request) ? new Selection(store.log, request, this.limit, pace) : undefined
    const isComplete = yield* this.scanKeys(pace, selection, addPair)
    if (this.found > this.pairsMax) return errors.tooManyPairs
    if (selection !== undefined) yield* selection.each(addPair)

    // `more` tells the client that its limit has cut off the result.
    const more = this.matchCount > this.limit
    // `count` covers the whole interval, regardless of the limit and the filters.
    const count = isComplete ? this.visitedCount : yield* countKeys(store, keys, end, pace)
    return { more, count }
  }

  /**
   * Returns how many matching keys the scan passes on. If it finds one more, the outcome is clear and it stops. For
   * example, with 1,000 matching keys and a `pairsMax` of 500:
   *
   *     limit   order       returns    because
   *     none    any         500        the 501st key shows that the request must fail
   *     10      key order   10         the 11th key shows that there are `more`
   *     10      any other   Infinity   even the last key may sort among the first ten
   */
  private matchesMaxOfScan(mustSort: boolean): number {
    if (this.limit > this.pairsMax) return this.pairsMax
    return mustSort ? Infinity : this.limit
  }

  /**
   * Passes the matching keys to `selection` if there is one, or else to `addPair`. Returns false if it stopped early.
   */
  private *scanKeys(pace: Pace, selection: Selection | undefined, addPair: (place: Place) => void): Steps<boolean> {
    const { store, request } = this
    const isFiltered = hasRevisionFilters(request)
    const mustSort = selection !== undefined
    const matchesMax = this.matchesMaxOfScan(mustSort)

    // Returns false to make `scan.advance` return to the loop below. That happens when there are enough keys, and when
    // the selection is full.
    const visit = (place: Place): boolean => {
      this.visitedCount++
      if (isFiltered && !passesRevisionFilters(request, store.log, place)) return true

      this.matchCount++
      if (this.matchCount > matchesMax) return false

      if (selection !== undefined) return selection.offer(place)
      addPair(place)
      return true
    }

    const scan = new RangeScan(store, this.keys, this.end)
    while (!scan.isDone && this.matchCount <= matchesMax) {
      // A full selection makes room by dropping the keys that cannot be in the result.
      if (selection?.isFull === true) yield* selection.cut()
      if (pace.endsStep()) yield
      scan.advance(pace, visit)
    }
    return scan.isDone
  }
}

function isPast(request: RangeRequest, moment: Moment): boolean {
  return request.revision > 0 && request.revision < moment.revision
}

/** The first change that the request must not see. */
function endFor({ log }: Ranged, request: RangeRequest, moment: Moment): Place {
  return isPast(request, moment) ? log.endOf(request.revision) : moment.end
}

/** Whether the result is simply the range's keys in key order. */
export function isPlainRange(request: RangeRequest): boolean {
  return !needsSorting(request) && !hasRevisionFilters(request)
}

/** How many keys the request must read: those that it returns, or the whole range if it filters or sorts. */
export function* countKeysToRead(store: Ranged, request: RangeRequest, moment: Moment, pace: Pace): Steps<number> {
  if (request.rangeEnd.length === 0) return 1
  if (request.countOnly) return 0

  const keys = interval(request.key, request.rangeEnd)
  const all = yield* countKeys(store, keys, endFor(store, request, moment), pace)
  return request.limit > 0 && isPlainRange(request) ? Math.min(request.limit, all) : all
}

function readSingleKey(store: Ranged, request: RangeRequest, moment: Moment): RangeResult {
  const { revision } = moment
  // The key's ID is 0 if the store does not know the key.
  const keyId = store.find(request.key)
  // The change that holds the key's value, or 0 if the key did not exist at the requested revision.
  const place = keyId === 0 ? 0 : store.log.before(keyId, endFor(store, request, moment))
  if (place === 0) return { type: 'range', revision, kvs: [], more: false, count: 0 }

  const isReturned = !request.countOnly && passesRevisionFilters(request, store.log, place)
  const kvs = isReturned ? [store.log.pageOf(place).keyValue(place, !request.keysOnly)] : []
  return { type: 'range', revision, kvs, more: false, count: 1 }
}

/** Whether the request filters keys by their revisions. */
function hasRevisionFilters(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  )
}

/** Whether the change passes the request's filters on revisions. The bounds are inclusive, and 0 means no bound. */
function passesRevisionFilters(request: RangeRequest, log: RevisionLog, place: Place): boolean {
  const page = log.pageOf(place)
  const modRevision = page.modRevision(place)
  const createRevision = page.createRevision(place)

  if (request.maxModRevision !== 0 && modRevision > request.maxModRevision) return false
  if (request.minModRevision !== 0 && modRevision < request.minModRevision) return false
  if (request.maxCreateRevision !== 0 && createRevision > request.maxCreateRevision) return false
  return request.minCreateRevision === 0 || createRevision >= request.minCreateRevision
}
