import type { Logger } from '../../core/index.ts'
import { loneId } from './names.ts'

/** The ID as a word of its own. In quotes, or as a part of a path or a longer name, it is the user's text. */
const loneIdInText = new RegExp(String.raw`(?<=^|[ (])${loneId}(?=$|[ ,:;)]|\.(?: |$))`, 'g')

/**
 * Returns a logger that shows the name of a member that began without `members`, in place of its ID. The transport and
 * the engines log IDs. Any other ID begins with the member's name, but users have never seen this one.
 *
 * `currentName` is called only for a line that has the ID.
 */
export function withLoneName(log: Logger, currentName: () => string): Logger {
  const renameIn = (fields: object): object => {
    if (!Object.values(fields).includes(loneId)) return fields
    return Object.fromEntries(
      Object.entries(fields).map(([key, value]) => [key, value === loneId ? currentName() : value]),
    )
  }

  const renaming = (level: keyof Logger): Logger[keyof Logger] => {
    return (text, fields) => {
      const message = text.replace(loneIdInText, currentName)
      if (fields === undefined) log[level](message)
      else log[level](message, renameIn(fields))
    }
  }

  return { debug: renaming('debug'), info: renaming('info'), warn: renaming('warn'), error: renaming('error') }
}
