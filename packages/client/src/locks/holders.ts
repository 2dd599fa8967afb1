import { readRangeResponse, sortOrders, writeRange } from 'synod/internal/wire'
import type { KeyValue, ProtoWriter, RangeResponse } from 'synod/internal/wire'
import type { Cluster } from '../cluster/cluster.ts'
import { followRead } from '../watches/follow.ts'
import { keyRangeOf } from '../keys.ts'
import { retryThroughOutage, tryOnceUnlessStopped } from '../cluster/retry.ts'
import { endOfQueue } from './key-requests.ts'

// Observes who holds a lock or leads an election. Each candidate has a key under `NAME/`. These keys form a queue, and
// the oldest is the holder.
//
// A cluster that is restored from a backup uses revisions a second time. The client calls each unbroken history of
// revisions a _timeline_, and a watch ends together with its timeline.

/** Reads the key and value of the current holder, if there is one. */
async function holderOf(cluster: Cluster, name: string, signal: AbortSignal): Promise<RangeResponse> {
  const oldest = endOfQueue(name, sortOrders.ascend)
  const write = (out: ProtoWriter): void => writeRange(out, oldest)
  // `checking` wraps the decoder. If a response shows that the cluster was restored, it ends the current timeline.
  const read = cluster.timelines.checking(readRangeResponse)
  const defaultTimeout = undefined
  return cluster.ask('/etcdserverpb.KV/Range', write, read, defaultTimeout, signal)
}

/** The holder of a lock, or the leader of an election. */
export interface Holder {
  readonly key: Uint8Array
  readonly value: Uint8Array
  /** The revision at which the holder wrote the value. */
  readonly revision: number
}

/** Yields the current holder, and then every change of the holder or its value. */
export async function* holders(
  cluster: Cluster,
  name: string,
  failoverTimeout: number,
  signal?: AbortSignal,
): AsyncGenerator<Holder, void, void> {
  for await (const holder of holdersAndVacancies(cluster, name, failoverTimeout, signal))
    if (holder !== undefined) yield holder
}

/**
 * Like `holders`, but yields undefined when there is no holder. `failoverTimeout` is how long to look for another
 * member after a connection is lost. If it is Infinity, the iteration outlasts any outage.
 */
export async function* holdersAndVacancies(
  cluster: Cluster,
  name: string,
  failoverTimeout: number,
  signal: AbortSignal = new AbortController().signal,
): AsyncGenerator<Holder | undefined, void, void> {
  // To outlast any outage, the read below must be retried as well. Either function returns undefined if `signal` stops
  // the read.
  const attempt = failoverTimeout === Infinity ? retryThroughOutage : tryOnceUnlessStopped
  // The fingerprint of what was yielded last, so that a change further back in the queue yields nothing.
  let reported: string | undefined
  while (!signal.aborted) {
    // Take the timeline before the read. If it ends at any later time, the watch below ends too.
    const timeline = cluster.timelines.current
    const found = await attempt(signal, async () => holderOf(cluster, name, signal))
    if (found === undefined) return

    const { header, kvs } = found
    const [holder] = kvs
    const current = fingerprintOf(holder)
    if (current !== reported) yield holder && { key: holder.key, value: holder.value, revision: holder.modRevision }
    reported = current

    // Watch the queue until it changes, and then read the holder again. The watch also ends by itself after a lost
    // connection or a compaction, which leads to a new read too.
    const followed = { ...keyRangeOf({ prefix: `${name}/` }), startRevision: header.revision + 1, prevKv: false }
    for await (const { events } of followRead(cluster, followed, { timeline, failoverTimeout, signal }))
      if (events.length > 0) break
  }
}

/**
 * A string that changes when the holder or its value does, and is empty if there is no holder. The revision alone would
 * not do, because after a restore from a backup, another holder may have the same revision.
 */
function fingerprintOf(holder: KeyValue | undefined): string {
  return holder === undefined ? '' : `${holder.modRevision} ${holder.key.join(',')} ${holder.value.join(',')}`
}
