// The `synod lease` commands, which lease-program.ts declares. Each prints what etcdctl prints, or JSON, and returns
// the exit code. `idText` is a lease ID in hexadecimal, as the user typed it.
//
// `client.ask` makes a read, and `client.change` a write. Both take the gRPC method, a function that encodes the
// request, and one that decodes the response. A write's option `unknown` is what the user is told if its outcome is
// unknown, as after a timeout.

import { setTimeout as sleep } from 'node:timers/promises'
import { readLeaseAnswer, readLeases, writeLeaseGrant, writeLeaseId, writeTimeToLiveRequest } from 'synod/internal/wire'
import { CommandError, exitCodes } from '../../base/exit.ts'
import { hexadecimal } from '../../base/identity.ts'
import { withClient } from '../client.ts'
import type { ClientOptions } from '../client.ts'
import { renewLease, renewalsPerTime as renewalsPerTtl } from '@synod/client/internal/cluster'
import { leaseId } from './lease-id.ts'
import { named, printJson, printLine } from '../../terminal/output.ts'
import { keyText } from '../../terminal/key-text.ts'

const writeEmptyRequest = (): void => {}

export async function leaseGrant(ttl: number, options: ClientOptions): Promise<number> {
  // With the ID 0, the cluster chooses one.
  const request = { ttl, id: 0n }
  const lease = await withClient(options, async (client) =>
    client.change('/etcdserverpb.Lease/LeaseGrant', (out) => writeLeaseGrant(out, request), readLeaseAnswer, {
      unknown: 'a lease may have been granted: it will expire, because nothing renews it.',
    }),
  )

  const id = hexadecimal(lease.id)
  if (options.json === true) printJson({ id, ttl: lease.ttl })
  else printLine(`lease ${id} granted with TTL(${lease.ttl}s)`)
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
  /** Also list the keys that are attached to the lease. */
  readonly keys?: boolean
}

export async function leaseTimeToLive(idText: string, options: TimeToLiveOptions): Promise<number> {
  const request = { id: leaseId(idText, '<id>'), keys: options.keys === true }
  const answer = await withClient(options, async (client) =>
    client.ask('/etcdserverpb.Lease/LeaseTimeToLive', (out) => writeTimeToLiveRequest(out, request), readLeaseAnswer),
  )
  const { ttl: remainingTtl, granted: grantedTtl, keys } = answer

  const id = hexadecimal(request.id)
  if (options.json === true) {
    const attached = request.keys ? { keys: keys.map((key) => named('key', key)) } : {}
    printJson({ id, grantedTtl, remainingTtl, ...attached })
  } else if (remainingTtl < 0) {
    // The API reports a lease that does not exist with a negative TTL, not with an error.
    printLine(`lease ${id} already expired`)
  } else {
    const times = `lease ${id} granted with TTL(${grantedTtl}s), remaining(${remainingTtl}s)`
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
    let firstClusterId: bigint | undefined
    for (;;) {
      // Restart the command's timeout, so that each renewal gets all of it.
      client.startClock()
      const { ttl, header } = await renewLease(client, id)

      // A cluster that is restored from a backup gets a new ID. The lease may still exist there, but without the keys
      // that were attached after the backup.
      firstClusterId ??= header.clusterId
      if (header.clusterId !== firstClusterId)
        throw new CommandError(`the cluster was recovered or replaced, so lease ${hexadecimal(id)} may have lost keys`)
      if (ttl <= 0) throw new CommandError(`lease ${hexadecimal(id)} expired or revoked.`)

      if (options.json === true) printJson({ id: hexadecimal(id), ttl })
      else printLine(`lease ${hexadecimal(id)} keepalived with TTL(${ttl})`)
      if (options.once === true) return exitCodes.ok

      // Renew several times within each TTL, so that one late renewal does not let the lease expire.
      const ttlMs = ttl * 1000
      await sleep(ttlMs / renewalsPerTtl)
    }
  })
}
