// Rules for stores that no adapter models.
import { byPattern } from '../../core/heuristic.js';

/** A class, interface or variable such as `OrderStore` or `ledger` keeps data. */
export const STORE_PORT = byPattern(
  'store-port',
  /(?:(?:^|[$_])(?:store|repo|repository|dao|persistence|ledger)|Store|Repo|Repository|Dao|DAO|Persistence|Ledger)(?:Interface|Port|Impl|Adapter)?$/,
);

/** A method of a store such as `findOpen` or `connect` changes no data. */
export const STORE_READ_METHOD = byPattern(
  'store-read-method',
  /^_*(?:[hms]?get|find|load|fetch|read|list|search|select|query|count|exists?|has|is|can|all|by|of|for|with|where|first|last|latest|lookup|retrieve|resolve|scan|stream|check|validate|verify|assert|to|next|paginate|matching|from|table|collection|init|initialize|connect|disconnect|open|close|ping|on)(?![a-z])/,
);

/** A method such as `save` or `put` keeps data, whatever its class is called. */
export const PORT_WRITE_METHOD = byPattern(
  'port-write-method',
  /^(?:save|store|persist|put|insert|upsert|update|append|add|create|write|record|delete|remove)(?![a-z])/,
);
