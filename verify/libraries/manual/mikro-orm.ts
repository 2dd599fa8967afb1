import { LibsqlDialect } from '@libsql/kysely-libsql'
import { SqliteDriver, type Driver } from 'kysely'

export class DialectWithSavepoints extends LibsqlDialect {
  override createDriver(): Driver {
    const { savepoint, rollbackToSavepoint, releaseSavepoint } = SqliteDriver.prototype
    return Object.assign(super.createDriver(), { savepoint, rollbackToSavepoint, releaseSavepoint })
  }
}
