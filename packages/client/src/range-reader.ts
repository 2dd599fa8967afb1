import { Code } from 'synod/internal/grpc'
import { rangeOf, readRangeResponse, writeRange } from 'synod/internal/wire'
import type { ProtoWriter, RangeRequest, RangeResponse } from 'synod/internal/wire'
import { readSwitch } from 'synod/internal/core'
import type { Cluster } from './cluster/cluster.ts'
import { Rejected } from './errors.ts'
import type { Keys } from './keys.ts'
import type { Namespace } from './namespace.ts'
import type { GetOptions, PagesOptions } from './options.ts'
import type { Found, Written } from './transaction.ts'

const defaultPageSize = 1000

/** The entries that a read has found, with the cluster's `revision`. */
type Listing = Found & Written

/** Implements the reads of `Client` with etcd's range requests. `namespace` adds and removes its key prefix. */
export class RangeReader {
  private readonly cluster: Cluster
  private readonly namespace: Namespace

  constructor(cluster: Cluster, namespace: Namespace) {
    this.cluster = cluster
    this.namespace = namespace
  }

  async list(keys: Keys, options: GetOptions): Promise<Listing> {
    const { kvs, count, header } = await this.send(this.requestFor(keys, options), options.signal)
    return { entries: kvs.map((kv) => this.namespace.entry(kv)), count, revision: header.revision }
  }

  async count(keys: Keys, options: GetOptions): Promise<number> {
    const request = { ...this.requestFor(keys, options), countOnly: true }
    const { count } = await this.send(request, options.signal)
    return count
  }

  /** Reads a range with one request for each page, all at the same revision. */
  async *pages(keys: Keys, options: PagesOptions): AsyncGenerator<Listing, void, void> {
    const { size = defaultPageSize, signal } = options
    const request = this.requestFor(keys, { ...options, limit: size })

    let page = await this.send(request, signal)
    // A _timeline_ is one unbroken sequence of revisions. Its `end` is set if the cluster is recovered or replaced. The
    // same revision may then stand for other data, so all pages must come from the timeline of the first.
    const timeline = this.cluster.timelines.current
    // A response counts the keys from its own start on, so only the first has the total.
    const { count } = page
    // All pages are read at the revision that the caller has asked for, or else at that of the first response.
    const revision = request.revision > 0 ? request.revision : page.header.revision
    const listingOf = ({ kvs }: RangeResponse): Listing => ({
      entries: kvs.map((kv) => this.namespace.entry(kv)),
      count,
      revision,
    })

    let next = startOfNextPage(page)
    yield listingOf(page)

    while (next !== undefined) {
      page = await this.send({ ...request, key: next, revision }, signal)
      if (timeline.end !== undefined)
        throw new Rejected(`${timeline.end.message}. Read the keys again`, Code.unavailable)

      next = startOfNextPage(page)
      yield listingOf(page)
    }
  }

  private requestFor(keys: Keys, options: GetOptions): RangeRequest {
    const { key, rangeEnd } = this.namespace.range(keys)
    // In etcd's API, revision 0 means the newest revision, and limit 0 means no limit.
    const { revision = 0, limit = 0, keysOnly = false } = options
    const serializable = readSwitch('serializable', options.serializable)
    return rangeOf(key, { rangeEnd, revision, limit, serializable, keysOnly })
  }

  private async send(request: RangeRequest, signal: AbortSignal | undefined): Promise<RangeResponse> {
    const encode = (out: ProtoWriter): void => writeRange(out, request)
    // `checking` makes the decoder look for signs that the cluster was recovered or replaced, such as a revision that
    // went backward. A serializable read is not checked, because its member may simply lag behind.
    const decode = request.serializable ? readRangeResponse : this.cluster.timelines.checking(readRangeResponse)
    const defaultTimeout = undefined
    return this.cluster.ask('/etcdserverpb.KV/Range', encode, decode, defaultTimeout, signal)
  }
}

/** Returns the first key of the page after this one, or undefined if this is the last page. */
function startOfNextPage(page: RangeResponse): Uint8Array | undefined {
  const last = page.more ? page.kvs.at(-1) : undefined
  if (last === undefined) return undefined
  // The smallest key after the last one is that key followed by a zero byte.
  return Buffer.concat([last.key, Uint8Array.of(0)])
}
