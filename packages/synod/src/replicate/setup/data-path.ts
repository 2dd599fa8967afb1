import { hasMember } from '../../runtime/index.ts'

/**
 * Throws a `TypeError` if the option `data` has a meaning in SQLite or in a shell that it does not have here. Earlier
 * releases created a directory with that very name, so one that holds a member is accepted.
 */
export function checkDataPath(data: string): void {
  const problem = problemWith(data)
  if (problem !== undefined && !hasMember(data)) throw new TypeError(`data: ${problem}`)
}

function problemWith(data: string): string | undefined {
  if (data === ':memory:')
    return '`:memory:` is not supported, because a member keeps its log on disk: name a directory'
  if (/^~(?:[/\\]|$)/.test(data))
    return `the \`~\` in ${data} is expanded only by a shell: write the full path, or use \`os.homedir()\``
  return undefined
}
