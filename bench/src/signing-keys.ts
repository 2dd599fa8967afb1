import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { synod } from './cluster.ts'

/** Creates signing keys with `synod certificates create`. The returned function gives a member's environment. */
export function createSigningKeys(
  directory: string,
  names: readonly string[],
): (name: string) => Readonly<Record<string, string>> {
  const members = names.map((name) => `${name}=127.0.0.1`).join(',')
  const create = ['certificates', 'create', '--directory', directory, '--members', members]
  execFileSync(synod.program, [...synod.arguments.slice(0, -1), ...create])
  return (name) => ({
    SYNOD_SIGNING_KEY_FILE: join(directory, 'members', name, 'signing.key'),
    SYNOD_SIGNERS_FILE: join(directory, 'members', name, 'signers'),
  })
}
