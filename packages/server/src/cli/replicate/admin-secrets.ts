// Finds the secret with which a `synod replicate` command authenticates.

import { secretsIn } from 'synod/internal/replicate/admin'
import { messageOf, UsageError } from '../../base/exit.ts'
import { readText } from '../../base/input.ts'
import { secretVariables } from '../../config/environment.ts'

export interface SecretOptions {
  readonly secretFile?: string | undefined
  /** The flag exists only to be refused, without echoing its value as commander would. */
  readonly secret?: string | undefined
}

/**
 * Returns the secrets from `--secret-file`, or else from the environment, or undefined if there are none. Certificates
 * in the flags override the environment. Throws a `UsageError`.
 */
export function secretsOf(
  { secret, secretFile }: SecretOptions,
  hasCertificates: boolean,
): readonly string[] | undefined {
  if (secret !== undefined)
    throw new UsageError(
      '--secret would show the secret to other users of this machine: use --secret-file or SYNOD_SECRET',
    )

  if (secretFile !== undefined) {
    if (hasCertificates)
      throw new UsageError('--secret-file replaces --cacert, --cert and --key: pass one or the other')
    return parseSecrets(readSecretFile(secretFile, '--secret-file'), '--secret-file')
  }
  if (hasCertificates) return undefined

  const variable = secretVariables.find((name) => process.env[name] !== undefined)
  if (variable !== undefined) return parseSecrets(process.env[variable], variable)

  // Other empty variables are ignored, but this one must not turn TLS off.
  if (process.env['SYNOD_SECRET_FILE'] === '')
    throw new UsageError('SYNOD_SECRET_FILE is empty: set it to a path, or unset it')
  return undefined
}

export function readSecretFile(path: string, flag: string): string {
  try {
    return readText(path, flag)
  } catch (error) {
    // Leave out the path, in case the secret itself was passed in its place.
    throw new UsageError(messageOf(error).replace(`, open '${path}'`, '').replace(` '${path}'`, ''))
  }
}

export function parseSecrets(text: string | undefined, source: string): readonly string[] | undefined {
  try {
    return secretsIn({ secret: text }, source)
  } catch (error) {
    throw new UsageError(messageOf(error))
  }
}
