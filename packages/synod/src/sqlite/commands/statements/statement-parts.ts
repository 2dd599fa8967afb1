import { sqliteConstants } from '../../node-sqlite.ts'
import { isReserved, type Access } from './sql-rules.ts'

/**
 * What each _part_ of a statement does, as the authorizer has reported it. A part is a trigger, a view or a common table
 * expression, by its name in lower case. The statement itself is the part with the empty name.
 */
export class StatementParts {
  private readonly calls: Access[] = []
  private readonly stores: Access[] = []

  note(access: Access): void {
    const { SQLITE_FUNCTION, SQLITE_INSERT, SQLITE_UPDATE, SQLITE_CREATE_TABLE } = sqliteConstants()
    const { action, first: table, inside } = access

    // The checksum's triggers have many calls, and none of them is the user's.
    if (action === SQLITE_FUNCTION && !isReserved(inside)) this.calls.push(access)

    const mayStore = action === SQLITE_INSERT || action === SQLITE_UPDATE || action === SQLITE_CREATE_TABLE
    if (mayStore && !table.startsWith('sqlite_')) this.stores.push(access)
  }

  callersOf(name: string): string[] {
    return this.calls.filter(({ second }) => second === name).map(({ inside }) => inside)
  }

  /** Returns the tables in which a part may store what it computes. A part without writes passes that on to any other. */
  destinationsOf(part: string): string[] {
    const own = this.stores.filter(({ inside }) => inside === part)
    return (own.length > 0 ? own : this.stores).map(({ first }) => first)
  }
}
