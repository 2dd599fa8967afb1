import { UsageError } from '../base/exit.ts'
import { settingTable } from './setting-table.ts'

export const corsSettings = settingTable([
  {
    flag: '--cors',
    argument: 'origins',
    description:
      'Comma-separated origins, such as https://app.example.com, whose web pages may use the JSON gateway, metrics and health endpoints on the client port. * allows every origin (default: none)',
  },
])

/**
 * Parses `--cors` to origins in the form in which browsers send them, and may append to `warnings`. Throws a
 * `UsageError` that names the flag.
 */
export function corsOriginsOf(text: string = '', warnings: string[]): string[] {
  const entries = text.split(',').map((entry) => entry.trim())
  const origins = entries.filter((entry) => entry !== '').map(originOf)
  if (origins.includes('*'))
    warnings.push('--cors * lets every web page send requests to this member, from any browser that can reach it')
  return origins
}

/** Normalizes one entry of `--cors`. Throws if it has a path, or a wildcard inside a URL. */
function originOf(text: string): string {
  if (text === '*') return text

  const url = URL.canParse(text) ? new URL(text) : undefined
  // A URL with nothing after its host and port is normalized to its origin and a slash.
  const isOnlyOrigin = url !== undefined && url.href === `${url.origin}/`
  if (isOnlyOrigin && !text.includes('*')) return url.origin
  throw new UsageError(`--cors: ${text}: expected * or an origin without a path, such as https://app.example.com`)
}
