import { UsageError } from '../../base/exit.ts'

/**
 * Parses a lease ID in hexadecimal, as etcdctl prints it. `where` names the flag or argument in an error. The result is
 * a signed 64-bit integer, as in etcd's API.
 */
export function leaseId(text: string, where: string): bigint {
  if (!/^[0-9a-fA-F]{1,16}$/.test(text))
    throw new UsageError(`${where}: ${text}: expected a lease id, 1 to 16 hexadecimal digits`)
  return BigInt.asIntN(64, BigInt(`0x${text}`))
}
