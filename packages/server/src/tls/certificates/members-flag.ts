import { isIP } from 'node:net'
import { checkName } from '../../config/initial-members.ts'
import { UsageError } from '../../base/exit.ts'

// Parses the flag `--members` of `synod certificates create`.

/** Reads `a=10.0.0.1,b=b.example,b=10.0.0.2`: a member is named once for each of its hosts. */
export function parseMembers(text: string): ReadonlyMap<string, readonly string[]> {
  const members = new Map<string, string[]>()
  for (const part of text.split(',')) {
    const equals = part.indexOf('=')
    if (equals <= 0) throw new UsageError(`--members: ${JSON.stringify(part)}: expected name=host, separated by commas`)

    const name = part.slice(0, equals).trim()
    const hostText = part.slice(equals + 1)
    const host = hostText.trim().toLowerCase()
    checkName(name, '--members')
    checkHost(host)
    members.set(name, [...(members.get(name) ?? []), host])
  }
  return members
}

const dnsNameLengthMax = 253
/** The part of a DNS name between two dots: 1 to 63 characters, with no hyphen at either end. */
const dnsLabel = /^[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?$/

function checkHost(host: string): void {
  if (isIP(host) !== 0) return

  const isName = host.length <= dnsNameLengthMax && host.split('.').every((label) => dnsLabel.test(label))
  // A name that ends with a number is a mistyped IP address.
  const endsWithNumber = /(?:^|\.)\d+$/.test(host)
  if (isName && !endsWithNumber) return
  throw new UsageError(
    `--members: ${JSON.stringify(host)}: expected a host name or IP address, without scheme and port, such as 10.0.0.1`,
  )
}
