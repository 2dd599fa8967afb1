import { createSecureContext } from 'node:tls'
import type { ChannelTls } from 'synod/internal/grpc'
import { pemOf, readTlsFile } from './certificates/reading.ts'
import { CommandError, messageOf, UsageError } from '../base/exit.ts'
import { isYes } from '../config/options.ts'

/** The TLS flags of a client command. */
export interface ClientTlsOptions {
  /** The file with the CAs that may sign the server's certificate. */
  readonly cacert?: string | undefined
  /** The file with the client's own certificate. */
  readonly cert?: string | undefined
  /** The file with that certificate's private key. */
  readonly key?: string | undefined
  readonly insecureSkipTlsVerify?: boolean | string | undefined
  /** The prefix of these flags in error messages. Defaults to `--`. */
  readonly flagPrefix?: string
}

/**
 * Reads the TLS flags of a client command, such as `--cacert`. Returns undefined if none is given. Throws a
 * `CommandError` that names the flag.
 */
export function clientTlsOf(options: ClientTlsOptions): ChannelTls | undefined {
  const { cacert, cert, key, insecureSkipTlsVerify, flagPrefix = '--' } = options
  const flags = { cacert: `${flagPrefix}cacert`, cert: `${flagPrefix}cert`, key: `${flagPrefix}key` }
  const insecureSkipVerify = isYes(insecureSkipTlsVerify)

  if (cacert === undefined && cert === undefined && key === undefined && !insecureSkipVerify) return undefined
  if ((cert === undefined) !== (key === undefined)) {
    const [given, missing] = cert === undefined ? [flags.key, flags.cert] : [flags.cert, flags.key]
    throw new UsageError(`${given} is given without ${missing}: both are needed`)
  }

  const tls = { ca: readPem(flags.cacert, cacert), cert: readPem(flags.cert, cert), key: readPem(flags.key, key) }
  // Report unusable files before connecting.
  if (tls.ca !== undefined) mustBeUsable(`${flags.cacert} ${cacert}`, { ca: tls.ca })
  if (tls.cert !== undefined && tls.key !== undefined)
    mustBeUsable(`${flags.cert} ${cert} with ${flags.key} ${key}`, { cert: tls.cert, key: tls.key })
  return { ...tls, insecureSkipVerify }
}

function readPem(flag: string, file: string | undefined): string | undefined {
  if (file === undefined) return undefined
  const text = pemOf(readTlsFile(file, `${flag} ${file}`))
  if (text.includes('-----BEGIN ')) return text
  throw new CommandError(`${flag} ${file} contains no certificate or key in PEM or DER format`)
}

/** Throws if OpenSSL rejects the files' contents. `what` names their flags and paths in the error message. */
function mustBeUsable(
  what: string,
  options: { readonly ca?: string; readonly cert?: string; readonly key?: string },
): void {
  try {
    createSecureContext(options)
  } catch (error) {
    throw new CommandError(`${what} cannot be used: ${messageOf(error)}`)
  }
}
