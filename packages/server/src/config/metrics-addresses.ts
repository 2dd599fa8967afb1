import { isLoopback, parseAddresses } from './addresses.ts'
import type { Address } from './addresses.ts'
import { UsageError } from '../base/exit.ts'

const flag = '--listen-metrics-urls'

/**
 * Parses `--listen-metrics-urls`. HTTPS URLs use the client port's certificate, and `hasCertificate` says whether there
 * is one. `others` are the client and peer addresses, which a metrics URL must not repeat.
 */
export function metricsAddresses(
  text: string | undefined,
  hasCertificate: boolean,
  others: readonly Address[],
  warnings: string[],
): readonly Address[] {
  if (text === undefined) return []

  const addresses = parseAddresses(text, flag)
  for (const address of addresses) {
    const { host, port, secure, url } = address
    if (secure && !hasCertificate) {
      throw new UsageError(
        `${flag}: ${url} needs --cert-file and --key-file, as the client port does: \`synod certificates create\` creates them`,
      )
    }
    // Port 0 stands for any free port, so it never conflicts.
    if (port !== 0 && others.some((other) => other.port === port && other.host === host)) {
      throw new UsageError(`${flag}: ${url} is already used for clients or peers: choose another port`)
    }

    // Plaintext that other machines can reach must be asked for explicitly, with `http://` instead of a bare
    // `host:port`.
    if (secure || isLoopback(address)) continue
    if (!address.explicit) {
      throw new UsageError(
        `${flag}: ${host}:${port} can be reached from other machines: write ${url.replace('http:', 'https:')}, with --cert-file ` +
          `and --key-file, or ${url} if plaintext is what you want`,
      )
    }
    warnings.push(`metrics are served on ${url} in plaintext to any client that can reach it`)
  }
  return addresses
}
