// The `synod lease` commands, which lease-program.ts declares. Each prints what etcdctl prints, or JSON, and returns
// the exit code. `idText` is a lease ID in hexadecimal, as the user typed it.

import { setTimeout as sleep } from 'node:timers/promises'
import { readLeaseAnswer, readLeases, writeLeaseGrant, writeLeaseId, writeTimeToLiveRequest } from 'synod/internal/wire'
import { CommandError, exitCodes } from '../../base/exit.ts'
import { hexadecimal } from '../../base/identity.ts'
import { withClient } from '../client.ts'
import type { ClientOptions } from '../client.ts'
import { renewLease, renewalsPerTime } from '@synod/client/internal/cluster'
import { leaseId } from './lease-id.ts'
import { named, printJson, printLine } from '../../terminal/output.ts'
import { keyText } from '../../terminal/key-text.ts'

const writeEmptyRequest = (): void => {}

export async function leaseGrant(ttl: number, options: ClientOptions): Promise<number> {
  // With the ID 0, the cluster chooses one.
  const granted = await withClient(options, async (client) =>
    client.change('/etcdserverpb.Lease/LeaseGrant', (out) => writeLeaseGrant(out, { ttl, id: 0n }), readLeaseAnswer, {
      unknown: 'a lease may have been granted: it will expire, because nothing renews it.',
    }),
  )

  const id = hexadecimal(granted.id)
  if (options.json === true) printJson({ id, ttl: granted.ttl })
  else printLine(`lease ${id} granted with TTL(${granted.ttl}s)`)
  return exitCodes.ok
}

export async function leaseRevoke(idText: string, options: ClientOptions): Promise<number> {
  const id = leaseId(idText, '<id>')
  await withClient(options, async (client) =>
    client.change('/etcdserverpb.Lease/LeaseRevoke', (out) => writeLeaseId(out, id), readLeaseAnswer, {
      unknown: 'the lease may have been revoked, or may still be. Check `synod lease timetolive` before you retry.',
    }),
  )

  if (options.json === true) printJson({ id: hexadecimal(id) })
  else printLine(`lease ${hexadecimal(id)} revoked`)
  return exitCodes.ok
}

export interface TimeToLiveOptions extends ClientOptions {
  readonly keys?: boolean
}

export async function leaseTimeToLive(idText: string, options: TimeToLiveOptions): Promise<number> {
  const request = { id: leaseId(idText, '<id>'), keys: options.keys === true }
  const { ttl, granted, keys } = await withClient(options, async (client) =>
    client.ask('/etcdserverpb.Lease/LeaseTimeToLive', (out) => writeTimeToLiveRequest(out, request), readLeaseAnswer),
  )

  const id = hexadecimal(request.id)
  if (options.json === true) {
    const attached = request.keys ? { keys: keys.map((key) => named('key', key)) } : {}
    printJson({ id, grantedTtl: granted, remainingTtl: ttl, ...attached })
  } else if (ttl < 0) printLine(`lease ${id} already expired`)
  else {
    const times = `lease ${id} granted with TTL(${granted}s), remaining(${ttl}s)`
    printLine(request.keys ? `${times}, attached keys([${keys.map(keyText).join(' ')}])` : times)
  }
  return exitCodes.ok
}

export async function leaseList(options: ClientOptions): Promise<number> {
  const ids = await withClient(options, async (client) =>
    client.ask('/etcdserverpb.Lease/LeaseLeases', writeEmptyRequest, readLeases),
  )

  if (options.json === true) printJson({ leases: ids.map(hexadecimal) })
  else printLine([`found ${ids.length} leases`, ...ids.map(hexadecimal)].join('\n'))
  return exitCodes.ok
}

export interface KeepAliveOptions extends ClientOptions {
  readonly once?: boolean
}

/** Renews a lease once, or until this process is stopped. */
export async function leaseKeepAlive(idText: string, options: KeepAliveOptions): Promise<number> {
  const id = leaseId(idText, '<id>')
  return withClient(options, async (client) => {
    let clusterId: bigint | undefined
    for (;;) {
      client.startClock()
      const { ttl, header } = await renewLease(client, id)
      clusterId ??= header.clusterId
      if (header.clusterId !== clusterId)
        throw new CommandError(`the cluster was recovered or replaced, so lease ${hexadecimal(id)} may have lost keys`)
      if (ttl <= 0) throw new CommandError(`lease ${hexadecimal(id)} expired or revoked.`)

      if (options.json === true) printJson({ id: hexadecimal(id), ttl })
      else printLine(`lease ${hexadecimal(id)} keepalived with TTL(${ttl})`)
      if (options.once === true) return exitCodes.ok
      // Renew several times within each TTL, which is in seconds.
      await sleep((ttl * 1000) / renewalsPerTime)
    }
  })
}
