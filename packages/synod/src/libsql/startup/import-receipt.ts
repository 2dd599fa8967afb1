/**
 * Keeps an old file from being imported again when `url` has stayed set, and the data directory is missing. The
 * _receipt_ lies beside the file, because it must outlast that directory. It lists the members that have started with
 * the file, one name on each line, so the founders of one cluster can share a file.
 *
 * @module
 */
import { accessSync, appendFileSync, constants, existsSync, readFileSync, statSync } from 'node:fs'
import { dirname } from 'node:path'
import { consentOption } from '../../replicate/base/consent-advice.ts'
import { isConsentCurrent } from '../../runtime/index.ts'
import type { MemberConfig } from './config.ts'

/** Throws if the file may have been imported before, unless the member has a current consent. */
export function refuseRepeatedImport(file: string, { node, members, create, data }: MemberConfig): void {
  if (isConsentCurrent(create) || !isLasting(file)) return

  const isFellowFounder = (name: string): boolean => name !== node && Object.hasOwn(members, name)
  if (!namesInReceipt(file).every(isFellowFounder))
    throw new Error(
      `url: ${file} has been imported before, and lacks all later writes, but ${data} has no database. Bring that ` +
        `directory back, or restore a backup. To start from the old file, set ${consentOption()}`,
    )

  if (!canHaveReceipt(file))
    throw new Error(
      `url: ${receiptOf(file)} cannot be written, so it is unknown whether the file has been imported before. If this ` +
        `is the first start, set ${consentOption()}. Otherwise bring ${data} back`,
    )
}

/** Call it at each start, because the import may be from a release that wrote no receipt. */
export function writeReceipt(file: string, node: string): void {
  if (!isLasting(file) || !canHaveReceipt(file) || namesInReceipt(file).includes(node)) return

  appendFileSync(receiptOf(file), `${node}\n`, { flush: true })
}

function receiptOf(file: string): string {
  return `${file}.imported`
}

/** A missing file or a pipe cannot be read a second time. */
function isLasting(file: string): boolean {
  const stats = statSync(file, { throwIfNoEntry: false })
  return stats !== undefined && (stats.isFile() || stats.isDirectory())
}

function namesInReceipt(file: string): string[] {
  const receipt = receiptOf(file)
  const lines = existsSync(receipt) ? readFileSync(receipt, 'utf8').split('\n') : []
  return lines.filter((line) => line !== '')
}

function canHaveReceipt(file: string): boolean {
  const receipt = receiptOf(file)
  try {
    accessSync(existsSync(receipt) ? receipt : dirname(receipt), constants.W_OK)
    return true
  } catch {
    return false
  }
}
