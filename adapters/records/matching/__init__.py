r"""Makes filters match keys, values and headers as they are displayed, and explains an empty result.

Start with `matcher.py`. `filters/` compares bytes, and `decoding/` decides what is displayed. These are the rules
that the two packages infer a result by. Fit a new case into a row before you add one.

| Question    | Rule                                                                     | Where                     |
|-------------|--------------------------------------------------------------------------|---------------------------|
| Does it     | The stored bytes satisfy the condition                                   | `filters/conditions.py`   |
| match?      | The displayed text does, or the number behind a displayed time           | `conditions.py`           |
|             | A typed key has the value or the fields of a decoded key                 | `filters/typed_key.py`    |
|             | Binary data has the bytes that hex, base64, an address or `\x01` spells  | `byte_notations.py`       |
|             | Bare digits are hexadecimal only if they cannot be a word or a number    | `hex_digits.py`           |
|             | A field is compared by its own type                                      | `fields.py`               |
|             | A web visitor's filter sees only the masked record                       | `visitor_matcher.py`      |
| Is a batch  | Yes, if it has the filter's needles, or bytes that the filter spells     | `filters/filter.py`       |
| tested?     | Yes, if any key has a variant: the typed number or UUID in binary or,    | `key_variants.py`         |
|             | until a key matches, the typed text as a whole word                      |                           |
|             | Yes, if it is among the first, or a schema or a command decodes it       | `matcher.py`              |
|             | Yes, if the format of its first key could hide a match. That key stands  | `matcher.py`,             |
|             | for the others, unless the search is exhaustive                          | `key_test.py`             |
|             | Yes, if any value is encoded and the formats of values are detected      | `matcher.py`              |
| Is the      | No, if data lacks its schema, or is binary in an unknown format. Bytes   | `part_reader.py`          |
| result      | that the filter spells need no format                                    |                           |
| certain?    | No, if a number may really be a schema ID with a payload                 | `part_reader.py`          |
|             | Otherwise a number is a certain non-match for text                       | `filters/notation.py`     |
| Is a missed | No, if no stored key has its type                                        | `key_test.py`             |
| key         | No, if a stored key is a suspect: it has the typed key inside padding or | `key_variants.py`,        |
| absent?     | an unknown wrapper, is the same UUID, or displays the typed digits       | `wrapped_keys.py`         |
|             | No, if keys are encoded and the user has turned detection off            | `key_survey.py`           |
"""
