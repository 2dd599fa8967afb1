import { connect, type GrpcChannel } from 'synod/internal/grpc'
import { leaseGrantRequest, leaseIdRequest, paths, putRequest } from '../etcd-api.ts'
import { Message, MessageWriter } from '../protobuf.ts'
import { ExpiringLeases } from './expiring-leases.ts'
import { p99Of, type Measured, type WatchPlan, type WatchResult, type WatchRow } from './plan.ts'

// The client process of the watch and lease rows. beside-etcd.ts forks it with a `WatchPlan`, and measures the servers
// between its phases: opening the watches, the warm-up, and the measured run.

type Events = Extract<WatchRow, { type: 'events' }>
type Renewals = Extract<WatchRow, { type: 'keep-alives' }>

const valueBytes = 256
const eventsField = 11
/** This field is absent if the lease has expired. */
const ttlField = 3

const keyOf = (number: number): string => `watched${String(number).padStart(6, '0')}`

/** Clients that watch keys, and one that changes them. */
class EventClients {
  private readonly row: Events
  private readonly channels: readonly GrpcChannel[]
  private readonly writer: GrpcChannel
  private readonly sentAt: number[] = []
  private latencies: number[] = []
  private created = 0
  private inFlight = 0
  private expected = 0
  private delivered = 0
  private next: () => void = () => {}

  constructor(row: Events, port: number) {
    this.row = row
    this.channels = Array.from({ length: row.connections }, () => connect('127.0.0.1', port))
    this.writer = connect('127.0.0.1', port)
  }

  /** Resolves when the server has confirmed all watches. */
  async open(): Promise<void> {
    const { watchers, keys } = this.row
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const streams = this.channels.map((channel) =>
      channel.stream('/etcdserverpb.Watch/Watch', {
        message: (message) => {
          if (this.created === watchers) return this.receive(message)
          // Field 3 of the response is `created`.
          if (new Message(message).int(3) === 1 && ++this.created === watchers) resolve()
        },
        ended: (error) => reject(new Error(`a watch stream has ended: ${error?.message}`)),
      }),
    )

    for (let i = 0; i < watchers; i++) {
      const create = new MessageWriter().bytes(1, keyOf(i % keys)).done()
      streams[i % streams.length]?.send(new MessageWriter().message(1, create).done())
    }
    return promise
  }

  /** Sends puts for `seconds`, and resolves when all events have arrived. */
  async run(seconds: number): Promise<Measured> {
    const { promise, resolve, reject } = Promise.withResolvers<void>()
    const sentBefore = this.sentAt.length
    const deliveredBefore = this.delivered
    this.latencies = []
    const { watchers, keys, changed, rate, putsInFlight } = this.row
    const eventsOfPut = watchers / keys
    // If the watchers fell further behind, the row would measure reads from history.
    const revisionsBehind = 2 * putsInFlight

    const request = (number: number): Uint8Array =>
      putRequest(keyOf(number % changed), String(number).padEnd(valueBytes))
    // Reuse encoded requests, because the clients share the CPUs with the servers. Only latency rows number their
    // values.
    const prepared = rate === undefined ? Array.from({ length: changed }, (_, number) => request(number)) : []

    const began = performance.now()
    const end = began + seconds * 1000
    const put = async (): Promise<void> => {
      const number = this.sentAt.push(performance.now()) - 1
      this.inFlight++
      this.expected += eventsOfPut
      await this.writer.unary(paths.put, prepared[number % changed] ?? request(number))
      this.inFlight--
      this.next()
    }

    // Sends the puts that are due: at the row's rate, or else as many as the watchers keep up with.
    this.next = () => {
      const now = performance.now()
      const due = rate === undefined ? Infinity : ((now - began) / 1000) * rate
      while (
        now < end &&
        this.sentAt.length - sentBefore < due &&
        (rate !== undefined ||
          (this.inFlight < putsInFlight && this.expected - this.delivered < revisionsBehind * eventsOfPut))
      )
        put().catch(reject)
      if (now >= end && this.inFlight === 0 && this.delivered === this.expected) resolve()
    }

    const timer = setInterval(() => this.next(), 1)
    await promise
    clearInterval(timer)

    const count = this.delivered - deliveredBefore
    return { count, seconds: (performance.now() - began) / 1000, p99Ms: p99Of(this.latencies) }
  }

  private receive(message: Uint8Array): void {
    if (this.row.rate === undefined) {
      this.delivered += countFields(message, eventsField)
      this.next()
      return
    }

    const now = performance.now()
    for (const event of new Message(message).messages(eventsField)) {
      // The value of the event's key (fields 2 and 5) is the number of its put.
      this.latencies.push(now - (this.sentAt[Number(event.message(2).text(5))] ?? 0))
      this.delivered++
    }
  }
}

/** Counts the occurrences of a field in a message, without decoding it. */
export function countFields(message: Uint8Array, number: number): number {
  let at = 0
  const varint = (): number => {
    let value = 0
    for (let factor = 1; ; factor *= 128) {
      const byte = message[at++] ?? 0
      value += (byte & 127) * factor
      if (byte < 128) return value
    }
  }

  let count = 0
  while (at < message.length) {
    const tag = varint()
    const value = varint()
    if ((tag & 7) === 2) at += value
    if (tag >>> 3 === number) count++
  }
  return count
}

/** Clients that renew their leases on one stream each, as etcd's client does. */
class RenewingClients {
  private readonly clients: readonly { readonly channel: GrpcChannel; readonly leases: readonly bigint[] }[]

  constructor({ connections, leases }: Renewals, port: number) {
    this.clients = Array.from({ length: connections }, (_, client) => ({
      channel: connect('127.0.0.1', port),
      leases: Array.from({ length: leases }, (_lease, i) => BigInt(1000 * leases + client * leases + i)),
    }))
  }

  async open(): Promise<void> {
    const grants = this.clients.flatMap(({ channel, leases }) =>
      leases.map((id) => channel.unary(paths.leaseGrant, leaseGrantRequest(id, 600))),
    )
    await Promise.all(grants)
  }

  async run(seconds: number): Promise<Measured> {
    const began = performance.now()
    const latencies: number[] = []
    await Promise.all(
      this.clients.map(({ channel, leases }) => renew(channel, leases, began + seconds * 1000, latencies)),
    )
    return { count: latencies.length, seconds: (performance.now() - began) / 1000, p99Ms: p99Of(latencies) }
  }
}

/** Renews each lease as soon as its last renewal completes. Responses arrive in request order. */
async function renew(channel: GrpcChannel, leases: readonly bigint[], end: number, latencies: number[]): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>()
  const inFlightRenewals = leases.map((id) => ({ request: leaseIdRequest(id), sentAt: performance.now() }))
  const stream = channel.stream(paths.leaseKeepAlive, {
    message: (message) => {
      const renewal = inFlightRenewals.shift()
      if (renewal === undefined || countFields(message, ttlField) === 0) return reject(new Error('a lease was lost'))
      const now = performance.now()
      latencies.push(now - renewal.sentAt)
      if (now < end) {
        renewal.sentAt = now
        inFlightRenewals.push(renewal)
        stream.send(renewal.request)
      } else if (inFlightRenewals.length === 0) {
        resolve()
        stream.cancel()
      }
    },
    ended: (error) => reject(new Error(`a keep-alive stream has ended: ${error?.message}`)),
  })
  for (const { request } of inFlightRenewals) stream.send(request)
  return promise
}

/** Tells the parent that a phase is complete, and waits until it has sampled the members' memory and CPU time. */
async function ready(): Promise<void> {
  process.send?.('ready')
  await new Promise((resolve) => process.once('message', resolve))
}

function clientsOf(row: WatchRow, port: number): EventClients | RenewingClients | ExpiringLeases {
  if (row.type === 'events') return new EventClients(row, port)
  return row.type === 'expiry' ? new ExpiringLeases(row.leases, port) : new RenewingClients(row, port)
}

async function main({ row, port, seconds, warmUpSeconds }: WatchPlan): Promise<void> {
  const clients = clientsOf(row, port)
  await clients.open()
  await ready()
  await clients.run(warmUpSeconds)
  await ready()

  const cpuBefore = process.cpuUsage()
  const result = await clients.run(seconds)
  const { user, system } = process.cpuUsage(cpuBefore)
  process.send?.({ ...result, cpuUs: user + system } satisfies WatchResult, () => process.exit())
}

const [plan] = process.argv.slice(2)
if (import.meta.main && plan !== undefined) await main(JSON.parse(plan) as WatchPlan)
