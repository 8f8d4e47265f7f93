package iceberg

// DataFile describes a Parquet file.
type DataFile struct {
	// Name is the file's name in the table's directory.
	Name string `json:"name"`
	Size int64  `json:"size"`
	Rows int64  `json:"rows"`
	// Columns holds the statistics of each primitive column in the schema with which the file was written.
	Columns []ColumnStats `json:"columns"`
}

// ColumnStats describes the values of a primitive column in one file.
type ColumnStats struct {
	ID     int   `json:"id"`
	Size   int64 `json:"size"`
	Values int64 `json:"values"` // with nulls and NaNs
	Nulls  int64 `json:"nulls"`
	// NaNs is nil unless the column is a Float or a Double.
	NaNs *int64 `json:"nans,omitempty"`
	// Lower and Upper are in the specification's binary form for single values. Nil means that there is no bound;
	// an empty slice is the empty string.
	Lower []byte `json:"lower"`
	Upper []byte `json:"upper"`
}
