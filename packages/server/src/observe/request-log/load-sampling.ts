import type { Logger } from 'synod/internal/core'
import type { Streaming, Unary } from 'synod/internal/grpc'
import { noAmounts } from '../../etcd/load/load-tables.ts'
import type { Amounts, Source } from '../../etcd/load/load-tables.ts'
import type { Needs } from '../../etcd/parts.ts'
import type { StreamRpc, UnaryRpc } from '../../etcd/rpc-row.ts'
import { methodOf } from '../../etcd/summary-fields.ts'
import { SideJob } from '../../base/side-job.ts'
import type { Monitor, OnCall, OnStream } from './monitors.ts'
import type { CallObserver } from './observed-call.ts'
import type { StreamObserver } from './observed-stream.ts'
import { isForOneKey, userOf } from './request-details.ts'
import { prefixOfEvents, prefixOfRequest } from './sampled-prefix.ts'
import { Sampler } from './sampler.ts'

/** The parts of the server that sampling uses. `access` identifies a call's user, and `load` has the load tables. */
type Parts = Needs<'config' | 'access' | 'load'>
/** `job` catches and logs an exception in sampling, so that it does not fail the request. */
type Sampling = Parts & { readonly job: SideJob }

/**
 * Messages of at least this size, and requests for a range of keys, have a sampler of their own. They are rare but
 * expensive. If they shared a sampler with the many small requests, it would mostly miss them.
 */
const largeBytes = 16 * 1024

/**
 * Measures a sample of the calls, and adds it to the member's load tables, which show the busiest clients, users,
 * methods and key prefixes. A sampled call has a weight, which is the number of calls that it stands for: if one call
 * in 20 is sampled, its bytes and time are counted 20 times. `Sampler.next` returns that weight, or 0 for a call that
 * is not sampled.
 */
export function loadSampling(etcd: Parts, log: Logger): Monitor {
  const sampling = { ...etcd, job: new SideJob('load sampling', log) }
  return { calls: (rpc) => sampleCalls(rpc, sampling), streams: (rpc) => sampleStreams(rpc, sampling) }
}

/** Returns the function that decides, for each call of one unary method, whether to measure it. */
function sampleCalls(rpc: UnaryRpc, sampling: Sampling): OnCall {
  const smallCalls = new Sampler()
  const largeCalls = new Sampler()
  const { hasRange = false } = rpc
  return (call, message) => {
    const isLarge = message.length >= largeBytes || (hasRange && !isForOneKey(message))
    const sampler = isLarge ? largeCalls : smallCalls
    const weight = sampler.next()
    return weight === 0 ? undefined : measure(rpc, sampling, call, message, weight)
  }
}

/** Returns an observer that adds this call to the load tables when it ends, or undefined after an internal error. */
function measure(
  rpc: UnaryRpc,
  sampling: Sampling,
  call: Unary,
  message: Uint8Array,
  weight: number,
): CallObserver | undefined {
  const began = performance.now()
  const source = sampling.job.run(() => sourceOf(sampling, call, prefixOfRequest(sampling, rpc, message)))
  if (source === undefined) return undefined

  const requestBytes = message.length
  // An abandoned call may still respond later, but is counted only once.
  let isOver = false
  const end = (responseBytes: number, outcome: 'ok' | 'error'): void => {
    if (isOver) return
    isOver = true

    const now = performance.now()
    const amounts = {
      requests: weight,
      bytes: weight * (requestBytes + responseBytes),
      // A call such as Lock lasts until another client acts, so its duration is not load.
      microseconds: rpc.waitsForClients === true ? 0 : weight * 1000 * (now - began),
      watches: 0,
      errors: outcome === 'error' ? weight : 0,
    }
    sampling.load.requests.add(source, amounts, now)
  }

  return {
    job: sampling.job,
    responded: (_, responseBytes) => end(responseBytes, 'ok'),
    // A call that fails or is abandoned has no response bytes.
    failed: () => end(0, 'error'),
    abandoned: () => end(0, 'error'),
  }
}

/**
 * Samples the messages of one streaming method. Each message from the client counts as a request, and no response time
 * is measured.
 *
 * All streams of the method share one observer, whose methods are told which `call` is concerned. When an event is sent
 * to many watchers, that one object stays in the CPU cache.
 */
function sampleStreams(rpc: StreamRpc, sampling: Sampling): OnStream {
  const isWatch = rpc.carries === 'watches'
  const requests = new Sampler()
  const smallResponses = new Sampler()
  const largeResponses = new Sampler()
  const failures = new Sampler()
  /** The key prefix of each stream's first request. Not used for watches, where one stream has many prefixes. */
  const prefixByCall = new WeakMap<Streaming, string | undefined>()

  const add = (call: Streaming, prefix: string | undefined, amounts: Partial<Amounts>): void =>
    sampling.load.requests.add(sourceOf(sampling, call, prefix), { ...noAmounts, ...amounts }, performance.now())

  const observer: StreamObserver = {
    job: sampling.job,
    received: (message, isFirst, call) => {
      if (isFirst && !isWatch) prefixByCall.set(call, prefixOfRequest(sampling, rpc, message))
      const weight = requests.next()
      if (weight === 0) return
      const prefix = isWatch ? prefixOfRequest(sampling, rpc, message) : prefixByCall.get(call)
      add(call, prefix, { requests: weight, bytes: weight * message.length })
    },
    // In a response to a watch, `events` holds the encoded watch events.
    sent: (_, bytes, events, call) => {
      const sampler = bytes >= largeBytes ? largeResponses : smallResponses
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

/** The client, user, method and key prefix under which the load tables count a call. */
function sourceOf({ access }: Parts, call: Unary | Streaming, prefix: string | undefined): Source {
  return { peer: call.peer, user: userOf(access, call), method: methodOf(call), prefix }
}
