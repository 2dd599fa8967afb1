import { join } from 'node:path'

// Builds the flags that make a member use the files from `synod certificates create`.

/** The files in a member's directory that it needs for signing messages (`--engine pbft`). */
export const signingKeyName = 'signing.key'
export const signersName = 'signers'

/** A flag's name, followed by the file that it names, if any. */
type Flag = readonly string[]

/** The client port's flags. `directory` holds the files of one member. */
export function clientPortFlags(directory: string): Flag[] {
  return [
    ['--cert-file', join(directory, 'server.crt')],
    ['--key-file', join(directory, 'server.key')],
    ['--trusted-ca-file', join(directory, 'ca.crt')],
    ['--client-cert-auth'],
  ]
}

/** The peer port's flags. */
export function peerPortFlags(directory: string): Flag[] {
  return [
    ['--peer-cert-file', join(directory, 'peer.crt')],
    ['--peer-key-file', join(directory, 'peer.key')],
    ['--peer-trusted-ca-file', join(directory, 'ca.crt')],
  ]
}

/** The flags for the signing keys (`--engine pbft`). */
export function signingFlags(directory: string): Flag[] {
  return [
    ['--signing-key-file', join(directory, signingKeyName)],
    ['--signers-file', join(directory, signersName)],
  ]
}

/** The flags for both ports. */
export function certificateFlags(directory: string): Flag[] {
  return [...clientPortFlags(directory), ...peerPortFlags(directory)]
}

/** Formats a flag as one process argument. */
export function asArgument(flag: Flag): string {
  return flag.join('=')
}
