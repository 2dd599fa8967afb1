import { encodeUtf8, Rejected } from '../../core/index.ts'
import { defaultOperationBytes } from '../../member/index.ts'

const mebibyte = 1024 * 1024
/** The limit for a large command. It is enough for 14 MiB of binary data, which grows by a third in base64. */
export const largeCommandBytes: number = 19 * mebibyte

/**
 * Returns the size limit for one operation in the log. An operation holds a command and some other fields, so its limit
 * is one mebibyte above the command's. A Byzantine cluster (PBFT) cannot carry large commands, and keeps the default
 * limit.
 */
export function operationBytesFor(isByzantine: boolean): number {
  return isByzantine ? defaultOperationBytes : largeCommandBytes + mebibyte
}

/** Throws `Rejected` if an encoded command is too large. `allowsLarge` is false with PBFT. */
export function checkCommandSize(text: string, allowsLarge: boolean): void {
  const limit = allowsLarge ? largeCommandBytes : defaultOperationBytes

  // Most commands need not be converted to be measured, since a UTF-16 code unit takes at most three bytes in UTF-8.
  if (3 * text.length <= limit) return

  const bytes = encodeUtf8(text).length
  if (bytes <= limit) return

  throw new Rejected(
    `the encoded command has ${bytes} bytes, but the limit is ${limit}: split it into smaller ones. Binary data grows by a third when it is encoded`,
    { code: 'too-large' },
  )
}
