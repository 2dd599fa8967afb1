import { UsageError } from '../../../base/exit.ts'
import type { Address } from '../../../config/addresses.ts'
import type { Member } from '../../../proto/message-types.ts'

/** A bare `host:port` means `http://`. If the members use TLS, they could not connect to such an address. */
export function checkPeerScheme(addresses: readonly Address[], members: readonly Member[]): void {
  const usesTls = members.some(({ peerUrls }) => peerUrls.some((url) => url.startsWith('https://')))
  const bare = addresses.find(({ explicit }) => !explicit)
  if (!usesTls || bare === undefined) return

  const secureUrl = bare.url.replace('http://', 'https://')
  throw new UsageError(`--peer-urls: the members use TLS, so the address needs its scheme, as in ${secureUrl}`)
}
