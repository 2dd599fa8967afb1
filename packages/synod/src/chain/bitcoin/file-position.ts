import { InvalidBlock } from './block.ts'
import { InvalidHeader } from './header-tree.ts'

// A block may be checked long after its file was read, once its parent has arrived. So it carries its position with it.

/** Where a header or block was found, for error messages. */
export interface FilePosition {
  readonly name: string
  /** The number of the entry in its file, from 1. */
  readonly entryNumber: number
  readonly offset: number
}

/** Runs a check, and adds the header's or block's location to any error message. */
export function withPosition<T>({ name, entryNumber, offset }: FilePosition, check: () => T): T {
  try {
    return check()
  } catch (error) {
    const where = `${name}: block ${entryNumber}, at offset ${offset}`
    if (error instanceof InvalidHeader) throw new InvalidHeader(`${where}: ${error.message}`, error.detail, error)
    if (error instanceof InvalidBlock) throw new InvalidBlock(`${where}: ${error.message}`, error.detail, error)
    throw error
  }
}
