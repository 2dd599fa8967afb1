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
// block the event loop. A `Place` is the position of a change in the revision log, and a pair is a key with its value.

/** The state that a read sees, however long it takes. */
export interface Moment {
  /** The newest revision, or that of the transaction in progress. */
  readonly revision: number
  readonly compacted: number
  /** The first change that the read does not see. */
  readonly end: Place
}

/**
 * Pairs that are read in steps. From the first pause to the last step, the caller must keep the revision log from
 * reclaiming changes.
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
  private readonly end: Place
  private readonly limit: number
  private readonly pairsMax: number
  /** How many keys were visited. */
  private seen = 0
  /** How many of them pass the request's filters on revisions. */
  private matching = 0

  constructor(store: Ranged, request: RangeRequest, moment: Moment, pairsMax: number) {
    this.store = store
    this.request = request
    this.keys = interval(request.key, request.rangeEnd)
    this.end = endFor(store, request, moment)
    this.limit = request.limit > 0 ? request.limit : Infinity
    this.pairsMax = pairsMax
  }

  get found(): number {
    return Math.min(this.matching, this.limit)
  }

  *read(kvs: KeyValue[], pace: Pace): ReturnType<UnreadPairs['read']> {
    const { store, request, keys, end } = this
    if (request.countOnly) return { more: false, count: yield* countKeys(store, keys, end, pace) }

    const take = (place: Place): void => {
      const kv = store.log.pageOf(place).keyValue(place, !request.keysOnly)
      kvs.push(kv)
      pace.spend(costs.pair + kv.key.length * costs.byteCopied)
    }

    const selection = needsSorting(request) ? new Selection(store.log, request, this.limit, pace) : undefined
    const isComplete = yield* this.scan(pace, selection, take)
    if (this.found > this.pairsMax) return errors.tooManyPairs
    if (selection !== undefined) yield* selection.each(take)

    // The count covers the whole interval, regardless of the limit and the filters.
    const more = this.matching > this.limit
    const count = isComplete ? this.seen : yield* countKeys(store, keys, end, pace)
    return { more, count }
  }

  /** Passes the matching keys to `selection` if there is one, or else to `take`. Returns false if it stopped early. */
  private *scan(pace: Pace, selection: Selection | undefined, take: (place: Place) => void): Steps<boolean> {
    const { store, request, limit, pairsMax } = this
    const bounded = isBounded(request)

    // `most` is the number of matching keys beyond which the scan stops. In key order, that is the limit: one further
    // key shows that there are more. In any other order, every key is a candidate. If the limit is above `pairsMax`, a
    // result beyond `pairsMax` is an error, so there is no need to read on.
    let most = selection === undefined ? limit : Infinity
    if (limit > pairsMax) most = pairsMax

    // Returns false to interrupt the scan: because there are enough keys, or because the selection must be cut.
    const visit = (place: Place): boolean => {
      this.seen++
      if (bounded && !isWithinBounds(request, store.log, place)) return true

      this.matching++
      if (this.matching > most) return false

      if (selection !== undefined) return selection.offer(place)
      take(place)
      return true
    }

    const scan = new RangeScan(store, this.keys, this.end)
    while (!scan.isDone && this.matching <= most) {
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
  return !needsSorting(request) && !isBounded(request)
}

/** How many keys the request must read: those that it returns, or the whole range if it filters or sorts. */
export function* keysFor(store: Ranged, request: RangeRequest, moment: Moment, pace: Pace): Steps<number> {
  if (request.rangeEnd.length === 0) return 1
  if (request.countOnly) return 0

  const keys = interval(request.key, request.rangeEnd)
  const all = yield* countKeys(store, keys, endFor(store, request, moment), pace)
  return request.limit > 0 && isPlainRange(request) ? Math.min(request.limit, all) : all
}

function readSingleKey(store: Ranged, request: RangeRequest, moment: Moment): RangeResult {
  const { revision } = moment
  const key = store.find(request.key)
  // `found` is the place of the key's value at the requested revision, or 0 if it did not exist then.
  const found = key === 0 ? 0 : store.log.before(key, endFor(store, request, moment))
  if (found === 0) return { type: 'range', revision, kvs: [], more: false, count: 0 }

  const isReturned = !request.countOnly && isWithinBounds(request, store.log, found)
  const kvs = isReturned ? [store.log.pageOf(found).keyValue(found, !request.keysOnly)] : []
  return { type: 'range', revision, kvs, more: false, count: 1 }
}

/** Whether the request filters keys by their revisions. */
function isBounded(request: RangeRequest): boolean {
  return (
    request.minModRevision !== 0 ||
    request.maxModRevision !== 0 ||
    request.minCreateRevision !== 0 ||
    request.maxCreateRevision !== 0
  )
}

/** Whether the change passes the request's filters on revisions. The bounds are inclusive, and 0 means no bound. */
function isWithinBounds(request: RangeRequest, log: RevisionLog, place: Place): boolean {
  const page = log.pageOf(place)
  const modRevision = page.modRevision(place)
  const createRevision = page.createRevision(place)

  if (request.maxModRevision !== 0 && modRevision > request.maxModRevision) return false
  if (request.minModRevision !== 0 && modRevision < request.minModRevision) return false
  if (request.maxCreateRevision !== 0 && createRevision > request.maxCreateRevision) return false
  return request.minCreateRevision === 0 || createRevision >= request.minCreateRevision
}
