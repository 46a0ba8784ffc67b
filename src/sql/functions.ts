/** Words that stand before a bracket and are no functions. */
const KEYWORDS = new Set(
  (
    'in values exists over filter group any all some on and or not when then else between like ilike as union intersect except select from where join lateral using by row array distinct case end is ' +
    'materialized limit offset having into with recursive interval for of window partition order returning set table only top ordinality rollup cube sets end'
  ).split(' '),
);

/** Functions of PostgreSQL, MySQL, MariaDB, SQLite and SQL Server that change no rows, and those of their common extensions by how they begin. */
const OWN = new Set(
  (
    'count sum avg min max abs ceil ceiling floor round trunc truncate sign sqrt power pow exp ln log log10 log2 mod div rand random greatest least coalesce nullif ifnull isnull nvl iif if ' +
    'lower upper length len char_length character_length octet_length bit_length trim ltrim rtrim btrim substring substr left right concat concat_ws replace translate position strpos instr locate split_part initcap repeat ' +
    'reverse lpad rpad ascii chr char unicode format quote_literal quote_ident quote_nullable overlay md5 sha1 sha2 sha224 sha256 sha384 sha512 crc32 hash hashtext encode decode hex unhex digest hmac crypt gen_salt gen_random_uuid gen_random_bytes uuid newid ' +
    'now curdate curtime sysdate getdate getutcdate sysdatetime current_date current_time current_timestamp localtime localtimestamp clock_timestamp statement_timestamp transaction_timestamp age extract strftime julianday unixepoch ' +
    'date time datetime timestamp timestampadd timestampdiff datediff dateadd datepart datename date_part date_trunc date_bin year month day hour minute second week weekday quarter dayofweek dayofmonth dayofyear dayname monthname last_day ' +
    'from_unixtime unix_timestamp str_to_date convert_tz makedate make_date make_interval make_time make_timestamp make_timestamptz justify_days justify_hours justify_interval eomonth convert cast try_cast try_convert typeof ' +
    'row_number rank dense_rank percent_rank cume_dist ntile lag lead first_value last_value nth_value percentile_cont percentile_disc mode stddev stddev_pop stddev_samp variance var_pop var_samp corr covar_pop covar_samp every bool_and bool_or bit_and bit_or bit_xor any_value ' +
    'grouping group_concat listagg string_agg array_agg generate_series generate_subscripts unnest cardinality jsonb json row_to_json hstore nextval currval lastval setval last_insert_id last_insert_rowid scope_identity ident_current row_count found_rows changes total_changes ' +
    'database schema user current_user session_user current_schema current_database current_setting set_config version connection_id get_lock release_lock is_free_lock is_used_lock obj_description col_description format_type has_table_privilege has_schema_privilege to_regclass ' +
    'similarity word_similarity strict_word_similarity unaccent levenshtein soundex metaphone difference plainto_tsquery phraseto_tsquery websearch_to_tsquery tsvector setweight numnode querytree plainto cosine_distance l2_distance inner_product vector_dims ' +
    'row pi degrees radians sin cos tan asin acos atan atan2 cot width_bucket gcd lcm scale num_nonnulls num_nulls elt field find_in_set make_set bin oct conv inet_aton inet_ntoa host network masklen broadcast netmask lower_inf upper_inf isempty ' +
    'int4range int8range numrange tsrange tstzrange daterange range_merge point box circle polygon path line area center glob printf zeroblob nvl2 decode choose stuff charindex patindex string_split openjson isjson sleep benchmark any_value'
  ).split(' '),
);
const OWN_FAMILIES =
  /^(?:pg_|st_|jsonb?_|array_|string_|regexp?_|to_|date_|time_|ts_|xml|uuid_|inet_|regr_|bit_|range_|utc_|sql_|txid_|lo_get|plv8_|h3_|geo|earth_|ll_to_|hll_|percentile_|approx_|rand|hash|is_|has_|row_|num)/;

/** What a bracket is in: what a query gives, what it is from, or something else of it; and whether a query is in the same brackets. */
interface Place {
  readonly clause: 'list' | 'from' | 'other';
  readonly hasQuery: boolean;
}

const TOKENS = /::\s*\w+|(?:\$\{\}|[\w$]|"[^"]*"|`[^`]*`|\[[^\]]*\]|\.(?=["`[\w$]))+|[(),;]/g;
const ENDS_A_CLAUSE = /^(?:where|having|group|order|limit|set|values|window)$/;

/** Whether a query calls a function that the project may have made: such a function may write. Functions of conditions are not looked at. */
export function callsUnknownFunction(text: string): boolean {
  if (!/\bselect\b/i.test(text) || !text.includes('(')) return false;
  const outer: Place[] = [];
  let place: Place = { clause: 'other', hasQuery: false };
  let [before, last] = ['', ''];
  for (const [token] of text.matchAll(TOKENS)) {
    const word = token.toLowerCase();
    if (word === '(') {
      if (isFunction(last, before, place)) return true;
      outer.push(place);
      place = { ...place, hasQuery: false };
    } else if (word === ')') place = outer.pop() ?? place;
    else place = placeBehind(word, place);
    [before, last] = [last, word];
  }
  return false;
}

function placeBehind(word: string, place: Place): Place {
  if (word === 'select') return { clause: 'list', hasQuery: true };
  if (!place.hasQuery) return place; // `extract(year FROM placed)`
  if (word === 'from' || word === 'join') return { clause: 'from', hasQuery: true };
  const isEnd = ENDS_A_CLAUSE.test(word) || (place.clause === 'from' && (word === 'on' || word === 'using'));
  return isEnd ? { clause: 'other', hasQuery: true } : place;
}

function isFunction(name: string, before: string, { clause, hasQuery }: Place): boolean {
  if (clause === 'other' || !/^["`[\w$]/.test(name) || KEYWORDS.has(name) || before === 'as') return false;
  // `FROM unnest($1) item(id)`: another name for what is there.
  if (clause === 'from' && hasQuery && before !== ',' && !KEYWORDS.has(before)) return false;
  const own = (name.split('.').at(-1) as string).replace(/["`[\]]/g, '');
  return !OWN.has(own) && !OWN_FAMILIES.test(own);
}
