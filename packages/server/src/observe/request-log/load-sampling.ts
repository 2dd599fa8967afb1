import type { Logger } from 'synod/internal/core'
import type { Streaming, Unary } from 'synod/internal/grpc'
import { startTimeout } from 'synod/internal/runtime'
import { interval, keyText } from 'synod/internal/store'
import { ProtoReader } from 'synod/internal/wire'
import { prefixBytesMax, prefixOfKey, prefixOfRange } from '../../etcd/load/key-prefix.ts'
import { noAmounts } from '../../etcd/load/load-tables.ts'
import type { Amounts, Source } from '../../etcd/load/load-tables.ts'
import type { Needs } from '../../etcd/parts.ts'
import type { Rpc, StreamRpc, UnaryRpc } from '../../etcd/rpc-row.ts'
import { methodOf } from '../../etcd/summaries.ts'
import { SideJob } from '../../base/side-job.ts'
import type { Monitor, OnCall, OnStream } from './monitors.ts'
import type { CallObserver } from './observed-call.ts'
import type { StreamObserver } from './observed-stream.ts'
import { isForOneKey, userOf } from './request-details.ts'

type Parts = Needs<'config' | 'access' | 'load'>
type Sampling = Parts & { readonly job: SideJob }

/** Large messages and ranges have their own samplers, so that a few of them are not lost among many small requests. */
const largeBytes = 16 * 1024

/**
 * Measures a sample of the calls, and adds it to the member's load tables, which show the busiest clients, users,
 * methods and key prefixes. A sampled call has a weight: the number of calls that it stands for.
 */
export function loadSampling(etcd: Parts, log: Logger): Monitor {
  const sampling = { ...etcd, job: new SideJob('load sampling', log) }
  return { calls: (rpc) => sampleCalls(rpc, sampling), streams: (rpc) => sampleStreams(rpc, sampling) }
}

function sampleCalls(rpc: UnaryRpc, etcd: Sampling): OnCall {
  const light = new Sampler()
  const heavy = new Sampler()
  const { hasRange = false } = rpc
  return (call, message) => {
    const isHeavy = message.length >= largeBytes || (hasRange && !isForOneKey(message))
    const sampler = isHeavy ? heavy : light
    const weight = sampler.next()
    return weight === 0 ? undefined : measure(rpc, etcd, call, message, weight)
  }
}

/** Returns an observer that adds this call to the load tables when it ends, or undefined after an internal error. */
function measure(
  rpc: UnaryRpc,
  etcd: Sampling,
  call: Unary,
  message: Uint8Array,
  weight: number,
): CallObserver | undefined {
  const began = performance.now()
  const source = etcd.job.run(() => sourceOf(etcd, call, prefixOfRequest(etcd, rpc, message)))
  if (source === undefined) return undefined

  const requestBytes = message.length
  let isOver = false
  const end = (responseBytes: number, errors: number): void => {
    if (isOver) return
    isOver = true

    const now = performance.now()
    const amounts = {
      requests: weight,
      bytes: weight * (requestBytes + responseBytes),
      microseconds: rpc.waitsForClients === true ? 0 : weight * 1000 * (now - began),
      watches: 0,
      errors: weight * errors,
    }
    etcd.load.requests.add(source, amounts, now)
  }

  return {
    job: etcd.job,
    responded: (_, bytes) => end(bytes, 0),
    failed: () => end(0, 1),
    abandoned: () => end(0, 1),
  }
}

/**
 * Samples the messages of one streaming method. Each message from the client counts as a request, and no response time
 * is measured. All streams of the method share one observer, so that it stays in the CPU cache while an event is sent
 * to many watchers.
 */
function sampleStreams(rpc: StreamRpc, etcd: Sampling): OnStream {
  const isWatch = rpc.carries === 'watches'
  const received = new Sampler()
  const light = new Sampler()
  const heavy = new Sampler()
  const failures = new Sampler()
  /** The key prefix of each stream's first request. Not used for watches, where one stream has many prefixes. */
  const prefixByCall = new WeakMap<Streaming, string | undefined>()

  const add = (call: Streaming, prefix: string | undefined, amounts: Partial<Amounts>): void =>
    etcd.load.requests.add(sourceOf(etcd, call, prefix), { ...noAmounts, ...amounts }, performance.now())

  const observer: StreamObserver = {
    job: etcd.job,
    received: (message, isFirst, call) => {
      if (isFirst && !isWatch) prefixByCall.set(call, prefixOfRequest(etcd, rpc, message))
      const weight = received.next()
      if (weight === 0) return
      const prefix = isWatch ? prefixOfRequest(etcd, rpc, message) : prefixByCall.get(call)
      add(call, prefix, { requests: weight, bytes: weight * message.length })
    },
    sent: (_, bytes, events, call) => {
      const sampler = bytes >= largeBytes ? heavy : light
      const weight = sampler.next()
      if (weight === 0) return
      const hasEvents = isWatch && events !== undefined
      add(call, hasEvents ? prefixOfEvents(events) : prefixByCall.get(call), { bytes: weight * bytes })
    },
    failed: (_message, _trailers, call) => {
      const weight = failures.next()
      if (weight > 0) add(call, prefixByCall.get(call), { errors: weight })
    },
  }
  return () => observer
}

function sourceOf({ access }: Parts, call: Unary | Streaming, prefix: string | undefined): Source {
  return { peer: call.peer, user: userOf(access, call), method: methodOf(call), prefix }
}

/**
 * The key prefix that a request is counted under. A transaction takes its first operation's, or else a comparison's.
 */
function prefixOfRequest({ config }: Parts, rpc: Rpc, message: Uint8Array): string | undefined {
  const { keys, operations } = rpc.summarize(config, message)
  const first = keys ?? operations?.find(({ type }) => type !== 'compare') ?? operations?.[0]
  return first && prefixOfRange(interval(startOf(first.key), startOf(first.rangeEnd)))
}

/** A batch of watch events is counted under its first key: field 1 (`key`) of field 2 (`kv`) of the first event. */
function prefixOfEvents(events: Uint8Array): string | undefined {
  const input = new ProtoReader(events)
  if (input.next() === 0) return undefined
  input.enter()
  while (input.next() !== 2) input.skip()
  input.enter()
  input.next()
  return prefixOfKey(keyText(startOf(input.bytes())))
}

/**
 * Cuts a key to the part that can matter for its prefix. It keeps one byte more than the longest prefix, so that a
 * range end that was cut is not mistaken for the end of a prefix.
 */
function startOf(key: Uint8Array): Uint8Array {
  return key.subarray(0, prefixBytesMax + 1)
}

const samplesPerSecond = 100

/**
 * Chooses which events to measure, so that the cost does not grow with their rate. A sample stands for the events that
 * were skipped, so that weighted sums are right on average.
 */
export class Sampler {
  /** The events in this second, and in the one before. */
  private events = 0
  private previous = 0

  /** Counts an event. Returns its weight, or 0 if it is not sampled. */
  next(): number {
    this.events++
    const rate = Math.max(this.events, this.previous)
    const isFirstAfterIdle = rate === 1 && this.previous === 0
    if (isFirstAfterIdle) this.beginSecond()

    if (rate <= samplesPerSecond) return 1
    // Sample with the probability samplesPerSecond / rate. The weight is the inverse of that.
    return Math.random() * rate < samplesPerSecond ? rate / samplesPerSecond : 0
  }

  /** Starts the timer that ends the current second. It restarts itself until a second passes without events. */
  private beginSecond(): void {
    startTimeout(() => {
      this.previous = this.events
      this.events = 0
      if (this.previous > 0) this.beginSecond()
    }, 1000).unref()
  }
}
