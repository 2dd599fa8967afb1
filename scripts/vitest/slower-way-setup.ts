import { WalIndex } from '../../packages/synod/src/libsql/pages/file/wal-index.ts'

// Outside Linux, a member of `synod/libsql` applies pages in a slower way, and has no threads or views. So it does if its
// trial of the WAL index fails, which this arranges for all members in a test's own process. Changing `process.platform`
// would also change which native modules the tests load.
WalIndex.prototype.writeHeader = () => {
  throw new Error('this test may not write the WAL index')
}
