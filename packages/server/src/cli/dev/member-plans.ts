import { join, resolve } from 'node:path'
import { present } from 'synod/internal/core'
import { today } from 'synod/internal/runtime'
import { parseAddress } from '../../config/addresses.ts'
import type { Address } from '../../config/addresses.ts'
import { sharedSettings } from '../../config/start-settings.ts'
import type { DevCertificates } from './dev-certificates.ts'
import { identify } from '../../base/identity.ts'
import type { DevOptions } from './dev-options.ts'

// Derives the `synod start` flags of each member from the options of `synod cluster dev`.

/** The flags that all members get: each shared setting whose value is not its default (`fallback`). */
function sharedFlags(options: DevOptions): string[] {
  return sharedSettings.flatMap(({ flag, fallback }) => {
    const camelCaseName = flag.slice('--'.length).replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase())
    const value = options[camelCaseName]
    return value === undefined || value === fallback ? [] : [`${flag}=${String(value)}`]
  })
}

/** How one of the initial members is started. */
interface MemberPlan {
  readonly name: string
  readonly id: bigint
  /** Where the member serves clients. */
  readonly client: Address
  /** Its flags for `synod start`. */
  readonly flags: readonly string[]
}

/** Works out each member's ports, ID and flags. `signingKeys` are given only for PBFT, whose members sign messages. */
export function planMembers(
  options: DevOptions,
  tlsCertificates: DevCertificates | undefined,
  signingKeys: Pick<DevCertificates, 'signingFlagsOf'> | undefined,
): MemberPlan[] {
  const { nodes, basePort } = options
  const dataDir = resolve(options.dataDir)
  const scheme = tlsCertificates === undefined ? 'http' : 'https'

  // Each member takes two consecutive ports: the first for clients, and the second for peers.
  const initial = Array.from({ length: nodes }, (_, i) => ({
    name: `m${i + 1}`,
    peerUrl: `${scheme}://127.0.0.1:${basePort + 1 + 2 * i}`,
  }))
  const initialCluster = initial.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
  const token = 'synod-cluster-dev'
  // A member's ID is derived from the initial members and the token, so the IDs are known before anyone starts.
  const ids = new Map(identify(initial, token).members.map(({ name, id }) => [name, id]))

  return initial.map(({ name }, i) => {
    const client = parseAddress(`${scheme}://127.0.0.1:${basePort + 2 * i}`, '--base-port')
    const flags = [
      `--name=${name}`,
      `--data-dir=${join(dataDir, name)}`,
      `--listen-client-urls=${client.url}`,
      `--initial-cluster=${initialCluster}`,
      `--initial-cluster-token=${token}`,
      `--create=${today()}`,
      ...(tlsCertificates?.flagsOf(name) ?? []),
      ...(signingKeys?.signingFlagsOf(name) ?? []),
      ...sharedFlags(options),
    ]
    return { name, id: present(ids.get(name), 'every initial member has an ID'), client, flags }
  })
}
