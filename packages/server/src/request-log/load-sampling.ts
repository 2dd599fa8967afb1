import type { Logger } from 'synod/internal/core'
import type { Route, Streaming, StreamHandler, StreamRoute, Unary, UnaryRoute } from 'synod/internal/grpc'
import { interval, keyText } from 'synod/internal/store'
import { ProtoReader } from 'synod/internal/wire'
import { prefixBytesMax, prefixOfKey, prefixOfRange } from '../etcd/load/key-prefix.ts'
import { noAmounts } from '../etcd/load/load-tables.ts'
import type { Amounts, Source } from '../etcd/load/load-tables.ts'
import type { Needs } from '../etcd/parts.ts'
import { observe } from './observed-call.ts'
import { ObservedStream, withMessages, type StreamObserver } from './observed-stream.ts'
import { isForOneKey, methodOf, summarize, userOf, watchPath } from './request-summary.ts'
import { Sampler } from './sampler.ts'
import { SideJob } from '../side-job.ts'

type Parts = Needs<'config' | 'access' | 'load'>
type Sampling = Parts & { readonly job: SideJob }

/** Large messages and ranges have their own samplers, so that a few of them are not lost among many small requests. */
const largeBytes = 16 * 1024
const rangePaths: ReadonlySet<string> = new Set(['/etcdserverpb.KV/Range', '/etcdserverpb.KV/DeleteRange'])
/** These wait for other clients by design, so their time is not load. */
const waitingPaths: ReadonlySet<string> = new Set(['/v3lockpb.Lock/Lock', '/v3electionpb.Election/Campaign'])

/** Wraps the routes so that a sample of their calls is added to the member's load. */
export function withLoadSampling(routes: ReadonlyMap<string, Route>, etcd: Parts, log: Logger): Map<string, Route> {
  const sampling = { ...etcd, job: new SideJob('load sampling', log) }
  const wrap = (path: string, route: Route): Route =>
    route.unary === undefined ? sampleStreams(route, sampling) : sampleCalls(path, route, sampling)
  return new Map([...routes].map(([path, route]) => [path, wrap(path, route)]))
}

function sampleCalls(path: string, route: UnaryRoute, etcd: Sampling): UnaryRoute {
  const [light, heavy] = [new Sampler(), new Sampler()]
  const hasRanges = rangePaths.has(path)
  const unary = (call: Unary, message: Uint8Array): void => {
    const isHeavy = message.length >= largeBytes || (hasRanges && !isForOneKey(message))
    const weight = (isHeavy ? heavy : light).next()
    if (weight === 0) route.unary(call, message)
    else measure(route, etcd, call, message, weight)
  }
  return { ...route, unary }
}

function measure(route: UnaryRoute, etcd: Sampling, call: Unary, message: Uint8Array, weight: number): void {
  const began = performance.now()
  const source = etcd.job.run(() => sourceOf(etcd, call, prefixOfRequest(etcd, call.path, message)))
  if (source === undefined) return route.unary(call, message)
  const requestBytes = message.length
  let isOver = false
  const end = (responseBytes: number, errors: number): void => {
    if (isOver) return
    isOver = true
    const now = performance.now()
    const amounts = {
      requests: weight,
      bytes: weight * (requestBytes + responseBytes),
      microseconds: waitingPaths.has(call.path) ? 0 : weight * 1000 * (now - began),
      watches: 0,
      errors: weight * errors,
    }
    etcd.load.requests.add(source, amounts, now)
  }
  observe(route, call, message, {
    job: etcd.job,
    responded: (_, bytes) => end(bytes, 0),
    failed: () => end(0, 1),
    abandoned: () => end(0, 1),
  })
}

/**
 * Each message from the client is a request. A stream has no response time. All streams share one observer, so that it
 * stays in the CPU cache while an event is sent to many watchers.
 */
function sampleStreams(route: StreamRoute, etcd: Sampling): StreamRoute {
  const [received, light, heavy, failures] = [new Sampler(), new Sampler(), new Sampler(), new Sampler()]
  /** The prefix of each stream's only request. A stream of watches has many. */
  const asked = new WeakMap<Streaming, string | undefined>()
  const add = (call: Streaming, prefix: string | undefined, amounts: Partial<Amounts>): void =>
    etcd.load.requests.add(sourceOf(etcd, call, prefix), { ...noAmounts, ...amounts }, performance.now())
  const observer: StreamObserver = {
    job: etcd.job,
    sent: (_, bytes, events, call) => {
      const weight = (bytes >= largeBytes ? heavy : light).next()
      if (weight === 0) return
      const hasEvents = call.path === watchPath && events !== undefined
      add(call, hasEvents ? prefixOfEvents(events) : asked.get(call), { bytes: weight * bytes })
    },
    failed: (_message, _trailers, call) => {
      const weight = failures.next()
      if (weight > 0) add(call, asked.get(call), { errors: weight })
    },
  }
  const stream = (call: Streaming): StreamHandler => {
    const isWatch = call.path === watchPath
    let isFirst = !isWatch
    const handler = route.stream(new ObservedStream(call, observer))
    return withMessages(handler, (message) => {
      if (isFirst) etcd.job.run(() => asked.set(call, prefixOfRequest(etcd, call.path, message)))
      isFirst = false
      const weight = received.next()
      if (weight > 0)
        etcd.job.run(() => {
          const prefix = isWatch ? prefixOfRequest(etcd, call.path, message) : asked.get(call)
          add(call, prefix, { requests: weight, bytes: weight * message.length })
        })
      handler.message(message)
    })
  }
  return { stream }
}

function sourceOf({ access }: Parts, call: Unary | Streaming, prefix: string | undefined): Source {
  return { peer: call.peer, user: userOf(access, call), method: methodOf(call), prefix }
}

/** A transaction counts for its first operation, or else for its first comparison. */
function prefixOfRequest({ config }: Parts, path: string, message: Uint8Array): string | undefined {
  const { keys, operations } = summarize(config, path, message)
  const first = keys ?? operations?.find(({ type }) => type !== 'compare') ?? operations?.[0]
  return first && prefixOfRange(interval(startOf(first.key), startOf(first.rangeEnd)))
}

/** A batch of watch events counts for its first key, which is field 1 of field 2 of the first event. */
function prefixOfEvents(events: Uint8Array): string | undefined {
  const input = new ProtoReader(events)
  if (input.next() === 0) return undefined
  input.enter()
  while (input.next() !== 2) input.skip()
  input.enter()
  input.next()
  return prefixOfKey(keyText(startOf(input.bytes())))
}

/** One more byte than a prefix has, so that a range end that was cut is not mistaken for the end of a prefix. */
function startOf(key: Uint8Array): Uint8Array {
  return key.subarray(0, prefixBytesMax + 1)
}
